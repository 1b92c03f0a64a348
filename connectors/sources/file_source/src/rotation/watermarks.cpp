// SPDX-License-Identifier: Apache-2.0
#include "rotation/watermarks.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace sluice::file_source {
namespace {

constexpr std::size_t kMaxGoneWatermarks = 32;

void raise_time(FamilyTimes& times, std::uint32_t family, std::int64_t time) {
  std::int64_t& current = times.try_emplace(family, time).first->second;
  current = std::max(current, time);
}

}  // namespace

bool Watermarks::is_newer(const FoundFile& file) const {
  const auto time = times_.find(file.name.family);
  return file.name.numbered && time != times_.end() && file.status.modified_ns > time->second;
}

void Watermarks::propose(std::uint32_t family, std::int64_t modified_ns) {
  raise_time(proposed_, family, modified_ns);
}

void Watermarks::hold_below(std::uint32_t family, std::int64_t modified_ns) {
  std::int64_t& limit = limits_.try_emplace(family, INT64_MAX).first->second;
  limit = std::min(limit, modified_ns - 1);
}

void Watermarks::set_examined(const FileStatus& status, std::uint32_t family, const std::string& path, std::uint64_t unread_bytes) {
  examined_[status.id] = {.status = status, .family = family, .path = path, .unread_bytes = unread_bytes};
}

bool Watermarks::is_examined(const FoundFile& file) {
  const auto known = examined_.find(file.status.id);
  if (known == examined_.end() || known->second.status != file.status) return false;
  known->second.path = file.path;
  known->second.seen = true;
  return true;
}

std::set<std::uint32_t> Watermarks::families_with_unread_archives() const {
  std::set<std::uint32_t> families;
  for (const auto& [id, file] : examined_) {
    if (file.unread_bytes > 0) families.insert(file.family);
  }
  return families;
}

Watermarks::Archives Watermarks::unread_archives() const {
  Archives archives;
  for (const auto& [id, file] : examined_) {
    if (file.unread_bytes > 0) archives[{file.status.modified_ns, id}] = {file.path, file.unread_bytes};
  }
  return archives;
}

void Watermarks::end_scan(Conditions& conditions) {
  // An archive that this scan missed may only be in the middle of a rename, so it still holds the watermark.
  for (const auto& [id, file] : examined_) {
    if (file.unread_bytes == 0) continue;
    hold_below(file.family, file.status.modified_ns);
    if (file.seen) conditions.add(unread_archive_condition(file.path, file.unread_bytes));
  }
  std::erase_if(examined_, [](const auto& entry) { return !entry.second.seen; });
  for (auto& [id, file] : examined_) file.seen = false;
  for (const auto& [family, time] : proposed_) {
    const auto limit = limits_.find(family);
    raise_time(times_, family, limit == limits_.end() ? time : std::min(time, limit->second));
  }
  proposed_.clear();
  limits_.clear();
}

void Watermarks::trim(const std::set<std::uint32_t>& gone) {
  std::vector<std::uint32_t> families(gone.begin(), gone.end());
  std::sort(families.begin(), families.end(), [&](std::uint32_t a, std::uint32_t b) { return times_.at(a) > times_.at(b); });
  for (std::size_t i = kMaxGoneWatermarks; i < families.size(); ++i) times_.erase(families[i]);
}

Condition unread_archive_condition(const std::string& path, std::uint64_t unread_bytes) {
  return {"file.unread_archive", path, Severity::kWarning,
          fmt::format("{} has {} bytes that were compressed before they were read", path, unread_bytes),
          "Set `compression = \"auto\"` and reload before the archive is deleted. A custom `exclude` must not match it."};
}

}  // namespace sluice::file_source
