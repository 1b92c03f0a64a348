// SPDX-License-Identifier: Apache-2.0
#include "rotation/position_history.hpp"

#include <algorithm>

namespace sluice::file_source {
namespace {

constexpr std::size_t kMaxGone = 32;
// For files whose file system is absent and may be mounted later.
constexpr std::size_t kMaxGoneElsewhere = 1024;
constexpr std::size_t kMaxKeptForArchives = 1024;

// The position of a finished gzip file refers to its compressed bytes. If members were appended since, it is translated.
std::optional<Point> locate(FoundFile& file, const Point& point) {
  if (file.content.is_compressed() && point == file.compressed_end) return point;
  if (const std::optional<Point> earlier_end = file.content.decompressed_point(point)) return earlier_end;
  return file.content.contains(point) ? std::optional(point) : std::nullopt;
}

}  // namespace

std::vector<std::uint64_t> PositionHistory::serials(const Index& index, std::uint64_t key) {
  std::vector<std::uint64_t> found;
  for (auto it = index.lower_bound({key, 0}); it != index.end() && it->first == key; ++it) found.push_back(it->second);
  return found;
}

bool PositionHistory::any_missing(const std::vector<std::uint64_t>& candidates) const {
  return std::any_of(candidates.begin(), candidates.end(), [&](std::uint64_t serial) { return missing_.contains(serial); });
}

void PositionHistory::add(const FilePosition& position, bool missing) {
  if (!by_serial_.emplace(position.serial, position).second) return;
  by_inode_.emplace(position.id.inode, position.serial);
  by_family_.emplace(position.family, position.serial);
  if (missing) missing_.insert(position.serial);
}

FilePosition PositionHistory::take(std::uint64_t serial) {
  const FilePosition position = by_serial_.extract(serial).mapped();
  by_inode_.erase({position.id.inode, serial});
  by_family_.erase({position.family, serial});
  missing_.erase(serial);
  return position;
}

void PositionHistory::erase(const FileId& id) {
  for (const std::uint64_t serial : serials(by_inode_, id.inode)) {
    if (by_serial_.at(serial).id == id) take(serial);
  }
}

bool PositionHistory::has_family(std::uint32_t family) const {
  const auto first = by_family_.lower_bound({family, 0});
  return first != by_family_.end() && first->first == family;
}

bool PositionHistory::has_point(std::uint32_t family, const Point& point) const {
  const std::vector<std::uint64_t> members = serials(by_family_, family);
  return std::any_of(members.begin(), members.end(), [&](std::uint64_t serial) { return by_serial_.at(serial).point == point; });
}

std::set<std::uint32_t> PositionHistory::missing_families() const {
  std::set<std::uint32_t> families;
  for (const std::uint64_t serial : missing_) families.insert(by_serial_.at(serial).family);
  return families;
}

std::uint64_t PositionHistory::newest_serial(std::uint32_t family) const {
  std::uint64_t newest = 0;
  for (const std::uint64_t serial : serials(by_family_, family)) {
    if (by_serial_.at(serial).point.offset > 0) newest = serial;
  }
  return newest;
}

std::optional<FilePosition> PositionHistory::take_own(FoundFile& file, const std::set<std::uint64_t>& devices) {
  std::optional<FilePosition> own;
  for (const std::uint64_t serial : serials(by_inode_, file.status.id.inode)) {
    FilePosition position = by_serial_.at(serial);
    const bool same_id = position.id == file.status.id;
    if (!same_id && devices.contains(position.id.device)) continue;
    // Version 1 states have no family. Their files are assumed to have been the active log.
    if (position.family == 0) {
      position.family = file.name.family;
      position.was_active = true;
    }
    // Without delivered bytes there is no fingerprint, and only the name can confirm the inode.
    const bool verifiable =
        position.point.offset > 0 || (position.family == file.name.family && !file.matched && !file.content.is_compressed());
    if (const std::optional<Point> point = verifiable && !own ? locate(file, position.point) : std::nullopt) {
      take(serial);
      position.point = *point;
      own = position;
    } else if (same_id) {
      const bool missing = missing_.contains(serial);
      take(serial);
      position.id.inode = 0;
      if (position.point.offset > 0) add(position, missing);
    }
  }
  return own;
}

std::optional<FilePosition> PositionHistory::take_original(FoundFile& copy) {
  const std::optional<FilePosition> original = find_original(copy);
  if (original) take(original->serial);
  return original;
}

std::optional<FilePosition> PositionHistory::find_original(FoundFile& copy) const {
  Index by_offset;  // ascending, so that a gzip file is decompressed in one pass
  for (const std::uint64_t serial : serials(by_family_, copy.name.family)) {
    const FilePosition& position = by_serial_.at(serial);
    // Numbered files that were written as such (part-1, part-2) are not copies of each other.
    if (position.point.offset > 0 && (position.was_active || copy.content.is_compressed()))
      by_offset.emplace(position.point.offset, serial);
  }
  std::optional<std::uint64_t> furthest;
  for (const auto& [offset, serial] : by_offset) {
    if (copy.content.contains(by_serial_.at(serial).point)) furthest = serial;
  }
  return furthest ? std::optional(by_serial_.at(*furthest)) : std::nullopt;
}

void PositionHistory::trim(const std::set<std::uint64_t>& devices, std::size_t unseen_limit, std::set<std::uint32_t> active,
                           const std::set<std::uint32_t>& pinned) {
  std::size_t kept = 0;
  std::size_t here = 0;
  std::size_t elsewhere = 0;
  std::vector<std::uint64_t> forgotten;
  for (auto it = by_serial_.rbegin(); it != by_serial_.rend(); ++it) {
    const bool wanted = it->second.point.offset > 0 && (active.erase(it->second.family) > 0 || pinned.contains(it->second.family));
    if (wanted && ++kept <= kMaxKeptForArchives) continue;
    const bool surplus = devices.contains(it->second.id.device) ? ++here > kMaxGone : ++elsewhere > kMaxGoneElsewhere;
    if (surplus && here + elsewhere > unseen_limit) forgotten.push_back(it->first);
  }
  for (const std::uint64_t serial : forgotten) take(serial);
}

std::vector<FilePosition> PositionHistory::positions() const {
  std::vector<FilePosition> all;
  for (const auto& [inode, serial] : by_inode_) {
    if (by_serial_.at(serial).point.offset > 0) all.push_back(by_serial_.at(serial));
  }
  return all;
}

}  // namespace sluice::file_source
