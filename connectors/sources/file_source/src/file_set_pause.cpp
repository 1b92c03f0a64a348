// SPDX-License-Identifier: Apache-2.0
// The part of FileSet that follows files while the source is not polled, and reports the files that were lost meanwhile.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "connectors/lib/readers/limit_report.hpp"
#include "file_set.hpp"

namespace sluice::file_source {
namespace {

constexpr const char* kLostCode = "file.deleted_unread";

// The threshold is twice the headroom of the daemon's disk budget. So on the data directory's volume, the source frees its deleted files
// before the budget acts. On any other volume, it leaves space for the program that writes the logs.
bool is_short_of_space(const FileHandle& file) {
  constexpr std::uint64_t kEnoughBytes = std::uint64_t{2} << 30;
  const VolumeSpace space = volume_space(file);
  return space.available < std::min(space.total / 2, kEnoughBytes);
}

}  // namespace

FileSet::Rescan FileSet::rescan(const Now& now, Occasion occasion) {
  if (occasion == Occasion::kPaused) {
    // Otherwise only a read notices a truncation.
    for (const auto& [id, file] : files_) file->detect_truncation(now);
  }
  // The warning about an unread archive ends with the archive, so its deletion has to be reported.
  Watermarks::Archives archives = occasion == Occasion::kOnTime ? Watermarks::Archives() : watermarks_.unread_archives();
  const auto keep_deleted_archives = [&] {
    for (const auto& [key, archive] : watermarks_.unread_archives()) archives.erase(key);
  };
  Rescan result = scan(now, occasion);
  // A file that outlasts the pause is like any other, so a later pause must not close it.
  if (occasion != Occasion::kPaused) std::erase_if(held_, [&](const auto& held) { return files_.at(held.first)->status().linked; });
  keep_deleted_archives();
  std::vector<TrackedFilePtr> vanished = occasion == Occasion::kOnTime ? std::vector<TrackedFilePtr>() : scan_.vanished;
  // The status has already named a file with an error.
  std::erase_if(vanished, [](const TrackedFilePtr& file) { return !file->error().empty(); });
  const std::vector<Released> released = occasion == Occasion::kPaused ? release_deleted_files() : std::vector<Released>();
  if (vanished.empty() && released.empty() && archives.empty()) return result;

  // A second scan finds the copies of released files, and the files that were being renamed during the first one.
  std::vector<TrackedFilePtr> added = scan_.added;
  const bool must_save = result.must_save;
  for (const auto& [key, archive] : archives) watched_families_.insert(parse_log_name(archive.first).family);
  result = scan(now, occasion);
  result.must_save = result.must_save || must_save;
  inherited_serials_.clear();
  keep_deleted_archives();
  for (const auto& [key, archive] : archives) report_loss(archive.first, archive.second);
  added.insert(added.end(), scan_.added.begin(), scan_.added.end());
  for (const Released& file : released) {
    const auto continues = [&](const TrackedFilePtr& other) { return other->position().serial == file.serial; };
    if (std::ranges::none_of(scan_.added, continues)) report_loss(file.path, file.unread_bytes);
  }
  for (const TrackedFilePtr& file : vanished) {
    if (std::ranges::none_of(added, [&](const TrackedFilePtr& other) { return other->continues(*file); }))
      report_loss(file->path(), file->unread_bytes());
  }
  return result;
}

std::vector<FileSet::Released> FileSet::release_deleted_files() {
  std::vector<Released> released;
  for (auto it = held_.begin(); it != held_.end();) {
    const auto [id, copy] = *it++;
    const TrackedFilePtr file = files_.at(id);
    if (file->status().linked || !file->content().is_open() || !is_short_of_space(file->content().handle())) continue;
    const FilePosition position = file->position();
    released.push_back({file->path(), file->unread_bytes(), position.serial});
    // Without a fingerprint, the history cannot pass the file's place in the order to its copy.
    if (position.point.offset == 0 && copy && copy->original_size == file->status().size)
      inherited_serials_[copy->status.id] = {copy->status, position.serial};
    remove(file, /*missing=*/position.point.offset > 0);
    watched_families_.insert(position.family);
  }
  open_.remove_closed();
  return released;
}

void FileSet::report_missed(const std::string& path) {
  if (watermarks_.times().contains(parse_log_name(path).family)) report_loss(path, std::nullopt);
}

void FileSet::report_abandoned() {
  for (const auto& [id, copy] : held_) {
    TrackedFile& file = *files_.at(id);
    file.refresh(scan_.now);
    // The next reader finds a copy by its name.
    if (file.status().linked || copy) continue;
    report_loss(file.path(), file.unread_bytes());
  }
}

void FileSet::report_loss(const std::string& path, std::optional<std::uint64_t> bytes) {
  if (bytes == 0) return;
  report_loss(bytes ? fmt::format("{} was deleted or moved away with {} unread bytes", path, *bytes)
                    : fmt::format("a generation of {} was written and deleted before the source could open it", path),
              bytes, "Keep rotated files for longer than the source is paused.");
}

void FileSet::report_loss(std::string text, std::optional<std::uint64_t> bytes, std::string hint) {
  if (!context_.is_one_off() && !context_.lasting_condition(kLostCode).is_open()) losses_ = {};
  ++losses_.files;
  losses_.bytes += bytes.value_or(0);
  losses_.is_exact = losses_.is_exact && bytes.has_value();
  context_.log(LogLevel::kWarn, text);
  if (losses_.files > 1) text += fmt::format("; {} files were lost", losses_.files);
  if (losses_.files > 1 && losses_.bytes > 0) text += fmt::format(", with {}{} bytes", losses_.is_exact ? "" : "more than ", losses_.bytes);
  readers::report_limit(context_,
                        {kLostCode, "", Severity::kWarning, std::move(text), std::move(hint) + " The daemon's log names each lost file."});
}

}  // namespace sluice::file_source
