// SPDX-License-Identifier: Apache-2.0
#include "file_set.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <system_error>
#include <tuple>
#include <utility>

#include "connectors/lib/readers/plan/plan.hpp"

namespace sluice::file_source {
namespace {

// That many positions fit into the 1 MiB that the host stores.
constexpr std::size_t kMaxTrackedFiles = 30'000;
// A search for missing files can race with the rotation that moves them, so it is repeated.
constexpr int kSearchAttempts = 2;

FoundFile found_file(const std::string& path, const FileStatus& status, bool matched) {
  const std::string real = real_path(path);
  return {.path = path, .status = status, .name = parse_log_name(real), .content = {status.id, real}, .matched = matched};
}

// Serials are assigned in this order, so the newest generation of a log has the highest one.
void sort_oldest_first(std::vector<FoundFile>& found) {
  std::sort(found.begin(), found.end(), [](const FoundFile& a, const FoundFile& b) {
    return std::tie(a.status.modified_ns, a.status.created_ns, a.path) < std::tie(b.status.modified_ns, b.status.created_ns, b.path);
  });
}

}  // namespace

bool is_sink_position(const std::string& path, std::string_view head) {
  return path.ends_with(".position.tmp") || (path.ends_with(".position") && head.starts_with("{\"version\":"));
}

FileSet::FileSet(FileSetOptions options, const SourceState& state, const Context& context)
    : options_(std::move(options)),
      patterns_(options_.paths, options_.exclude, options_.tail.scan),
      context_(context),
      csv_columns_(options_.tail.scan.csv, state.csv_columns, state.csv_plan, options_.tail.scan.detects_tables),
      open_(options_.max_open_files),
      watermarks_(state.watermarks),
      next_serial_(state.next_serial) {
  if (options_.docker.is_enabled()) expected_containers_ = state.containers;
  for (const FilePosition& position : state.files) history_.add(position, /*missing=*/true);
  for (const auto& [family, time] : state.watermarks) watched_families_.insert(family);
}

FileSet::Rescan FileSet::scan(const Now& now, Occasion occasion) {
  scan_ = {.now = now, .listing = patterns_.list(), .result = {.must_save = options_.start_at_end}};
  if (options_.all != nullptr) leave_to_others();
  for (auto it = files_.begin(); it != files_.end();) update(TrackedFilePtr(it++->second));
  open_.remove_closed();
  open_.resize(std::max(files_.size(), scan_.listing.files.size()), now);

  // Files with a position of their own come first, so that no copy can claim that position.
  std::vector<FoundFile> matches = untracked_matches();
  admit_all(matches, Accept::kOwnPosition);
  std::vector<FoundFile> rotations = search_rotations();
  admit_all(rotations, Accept::kAny);
  admit_all(matches, Accept::kAny);
  if (scan_.old_files > 0)
    context_.log(LogLevel::kInfo, fmt::format("`ignore_older` skips the present content of {} file(s)", scan_.old_files));

  for (const TrackedFilePtr& file : scan_.added) {
    if (occasion == Occasion::kPaused && file->state() != TrackedFile::State::kRetired) held_.try_emplace(file->position().id);
  }
  order_generations();
  order_by_plan();
  collect_conditions();
  if (options_.docker.is_enabled()) follow_containers();
  const bool all_seen = scan_.all_seen && scan_.listing.problems.empty();
  update_watermarks(all_seen);
  history_.trim(scan_.listing.devices, all_seen ? 0 : kMaxTrackedFiles - std::min(kMaxTrackedFiles, files_.size()), active_families_,
                watermarks_.families_with_unread_archives());
  copies_.end_scan();
  open_.remove_closed();
  options_.start_at_end = false;
  return scan_.result;
}

bool FileSet::is_closed_archive(std::string_view path) const {
  const readers::Compression format = readers::compression_of_name(path);
  return format != readers::Compression::kNone && !readers::includes(options_.compression, format);
}

void FileSet::leave_to_others() {
  std::erase_if(scan_.listing.files, [&](const auto& file) {
    if (options_.all->reads(file.first, file.second.path)) return false;
    // Its position, from when all was read together, must not lead here either.
    history_.erase(file.first);
    return true;
  });
  // A file system that has no folder of this reader is there all the same.
  scan_.listing.devices.insert(options_.all->listing().devices.begin(), options_.all->listing().devices.end());
}

void FileSet::update(const TrackedFilePtr& file) {
  const FileId id = file->position().id;
  const auto listed = scan_.listing.files.find(id);
  const bool is_listed = listed != scan_.listing.files.end();
  const bool same_path = is_listed && listed->second.path == file->path();
  file->retry();
  file->refresh_container();
  if (!is_listed && !scan_.listing.proves_absence_of(file->path())) {
    if (file->state() != TrackedFile::State::kReadable) remove(file, /*missing=*/true);
    return;
  }
  if (file->content().is_open()) {
    if (!same_path && file->is_matched()) scan_.vacated_paths[file->path()] = file;
    is_listed ? file->set_path(listed->second.path, scan_.now) : file->set_unmatched(scan_.now);
    file->refresh(scan_.now);
  } else {
    // The inode of a closed file can be reused, so under any other name the file has to be identified again.
    const std::optional<FileStatus> status = same_path ? listed->second.status : try_status_of_path(file->content().path());
    if (!status || status->id != id || (!same_path && (is_listed || file->is_matched()))) return remove(file, /*missing=*/true);
    file->observe(*status, scan_.now);
  }
  if (file->state() == TrackedFile::State::kMoved || file->state() == TrackedFile::State::kReplaced) return remove(file, /*missing=*/true);
  if (!file->is_finished(scan_.now)) return;
  if (file->bad_content()) {
    context_.log(LogLevel::kWarn, fmt::format("an unreadable file was deleted or moved away: {}", file->error()));
  } else {
    context_.log(LogLevel::kInfo, fmt::format("finished reading the rotated or deleted file {}", file->path()));
  }
  remove(file, /*missing=*/file->bad_content() && file->status().linked);
}

void FileSet::remove(const TrackedFilePtr& file, bool missing) {
  FilePosition position = file->position();
  files_.erase(position.id);
  sink_outputs_.erase(position.id);
  if (held_.erase(position.id) > 0 && file->has_undelivered_data()) unordered_families_.insert(position.family);
  families_[position.family].erase(position.id);
  if (families_[position.family].empty()) {
    families_.erase(position.family);
    active_families_.erase(position.family);
  }
  if (file->state() == TrackedFile::State::kReplaced) {
    context_.log(LogLevel::kInfo, fmt::format("{} was truncated or overwritten after {} bytes were read; treating it as a new file",
                                              file->path(), position.point.offset));
    copies_.add_truncated(*file);
    position.id.inode = 0;
  } else if (!file->content().is_compressed() && file->has_undelivered_data() && file->status().size > file->delivered_bytes()) {
    scan_.vanished.push_back(file);
  }
  if (file->is_rotated() && !file->has_undelivered_data() && watermarks_.times().contains(position.family)) {
    watermarks_.propose(position.family, file->status().modified_ns);
    if (!missing) watermarks_.set_examined(file->status(), position.family, file->path());
  }
  file->retire();
  // A finished empty file has no fingerprint, so a later generation that reuses its inode would inherit its place in the order.
  if (missing || position.point.offset > 0) history_.add(position, missing);
  if (!missing) return;
  searches_due_ = kSearchAttempts;
  scan_.listing.directories.insert(directory_of(file->content().path()));
}

std::vector<FoundFile> FileSet::untracked_matches() {
  std::erase_if(skipped_, [&](const auto& skipped) {
    const auto listed = scan_.listing.files.find(skipped.first);
    return listed == scan_.listing.files.end() || listed->second.status != skipped.second.status ||
           listed->second.path != skipped.second.path;
  });
  std::vector<FoundFile> found;
  for (const auto& [id, file] : scan_.listing.files) {
    if (!files_.contains(id) && !skipped_.contains(id) && !copies_.is_ignored(file.status))
      found.push_back(found_file(file.path, file.status, true));
  }
  sort_oldest_first(found);
  // A file behind a symbolic link is written and rotated in the directory of the link's target.
  std::set<std::string> directories = scan_.listing.directories;
  for (const FoundFile& file : found) directories.insert(directory_of(file.content.path()));
  for (const auto& [id, file] : files_) {
    if (file->content().path() != file->path() && file->status().linked) directories.insert(directory_of(file->content().path()));
  }
  // A short-lived container must be seen before the next periodic scan.
  if (options_.docker.is_enabled()) directories.insert(scan_.listing.parents.begin(), scan_.listing.parents.end());
  if (!std::includes(directories_.begin(), directories_.end(), directories.begin(), directories.end())) searches_due_ = kSearchAttempts;
  directories_ = std::move(directories);
  return found;
}

std::vector<FoundFile> FileSet::unmatched_rotations(const std::set<std::uint32_t>& families) const {
  std::vector<FoundFile> found;
  if (families.empty()) return found;
  std::set<FileId> seen;
  for (const std::string& directory : directories_) {
    const std::string prefix = real_path(directory) + '/';
    for (const DirectoryEntry& entry : try_list_directory(directory)) {
      const std::string path = prefix + entry.name;
      const LogName name = parse_log_name(path);
      if (!history_.is_inode_missing(entry.inode) && !(name.rotated && families.contains(name.family))) continue;
      const std::optional<FileStatus> status = try_status_of_path(path);
      if (!status || !status->regular || files_.contains(status->id) || scan_.listing.files.contains(status->id)) continue;
      // Beyond its own folder, a split must not take a file that another split reads.
      const bool foreign = !scan_.listing.directories.contains(directory) && options_.all != nullptr;
      if (foreign && options_.all->listing().directories.contains(directory)) continue;
      if (seen.insert(status->id).second) found.push_back(found_file(path, *status, false));
    }
  }
  sort_oldest_first(found);
  return found;
}

// Returns the modification time of each family's most recently started file, if this scan has found that file under an unmatched name.
std::map<std::uint32_t, std::int64_t> FileSet::last_read_times() const {
  std::map<std::uint32_t, std::int64_t> times;
  std::vector<TrackedFilePtr> candidates = scan_.added;
  for (const auto& [path, file] : scan_.vacated_paths) candidates.push_back(file);
  for (const TrackedFilePtr& file : candidates) {
    const FilePosition& position = file->position();
    if (file->is_matched() || !position.was_active || !files_.contains(position.id)) continue;
    const Files& family = families_.at(position.family);
    const auto is_later = [&](const auto& other) { return other.second->position().serial > position.serial; };
    if (history_.newest_serial(position.family) > position.serial || std::any_of(family.begin(), family.end(), is_later)) continue;
    times[position.family] = file->status().modified_ns;
  }
  return times;
}

std::vector<FoundFile> FileSet::search_rotations() {
  std::set<std::uint32_t> rotated;
  if (searches_due_ > 0 || !scan_.vacated_paths.empty()) rotated = history_.missing_families();
  searches_due_ = std::max(0, searches_due_ - 1);
  // A log can be rotated several times between two scans, for example while the connector is paused.
  for (const auto& [path, file] : scan_.vacated_paths) rotated.insert(file->position().family);
  std::set<std::uint32_t> resumed;
  for (const TrackedFilePtr& file : scan_.added) {
    if (!file->is_rotated() && !file->name().rotated) resumed.insert(file->position().family);
  }
  watched_families_.insert(rotated.begin(), rotated.end());
  std::vector<FoundFile> found = unmatched_rotations(watched_families_);
  std::erase_if(found, [&](const FoundFile& file) {
    if (watermarks_.is_examined(file)) return true;
    if (rotated.contains(file.name.family) || (!rotated.empty() && history_.is_inode_missing(file.status.id.inode))) return false;
    // A log that continues at its stored position was not rotated. Only an archive can be left over, from when archives were not read.
    if (resumed.contains(file.name.family) && readers::compression_of_name(file.path) == readers::Compression::kNone) return true;
    return !watermarks_.is_newer(file) || copies_.is_ignored(file.status);
  });
  std::vector<FoundFile> archives;
  for (const FoundFile& file : found) {
    if (is_closed_archive(file.path) && watermarks_.is_newer(file)) archives.push_back(found_file(file.path, file.status, false));
  }
  admit_all(found, Accept::kOwnPosition);
  admit_all(found, Accept::kCopy);
  for (FoundFile& archive : archives) {
    examine_archive(archive);
    archive.content = {archive.status.id, archive.path};
  }
  // What remains is unread only if it is newer than the watermark or than the last generation that was read.
  const FamilyTimes last_read = last_read_times();
  std::erase_if(found, [&](const FoundFile& file) {
    const auto time = last_read.find(file.name.family);
    const bool follows_last_read = file.name.numbered && time != last_read.end() && file.status.modified_ns > time->second;
    if (!follows_last_read && !watermarks_.is_newer(file)) return true;
    if (!patterns_.is_excluded(file.path)) return is_closed_archive(file.path);
    if (options_.compression != readers::Compression::kNone && !is_closed_archive(file.path))
      watermarks_.set_examined(file.status, file.name.family, file.path);
    return true;
  });
  return found;
}

void FileSet::examine_archive(FoundFile& file) {
  // While its input exists, the archive is still being written.
  if (try_status_of_path(file.path.substr(0, file.path.rfind('.')))) return;
  if (const auto family = families_.find(file.name.family); family != families_.end()) {
    // The usual case needs no decompression: the deleted input is still open, and the archive has its modification time.
    for (const auto& [id, input] : family->second) {
      if (!input->status().linked && input->status().modified_ns == file.status.modified_ns) return;
    }
  }
  std::uint64_t unread = 0;
  try {
    if (!file.content.open()) return;
    const Point compressed_end = file.content.end_point();
    file.content.decompress(readers::compression_of_name(file.path), context_.stop());
    const Point end = file.content.end_point();
    if (end.offset > 0 && !history_.has_point(file.name.family, compressed_end)) {
      if (copies_tracked_file(file, end)) return;
      if (!copies_.was_delivered(file, end.offset))
        unread = end.offset - history_.find_original(file).value_or(FilePosition{}).point.offset;
    }
  } catch (const GzipError& e) {
    context_.log(LogLevel::kWarn, fmt::format("cannot check {} for unread lines: {}", file.path, e.what()));
  } catch (const std::system_error& e) {
    context_.log(LogLevel::kWarn, fmt::format("cannot check {} for unread lines: {}", file.path, e.what()));
  }
  watermarks_.set_examined(file.status, file.name.family, file.path, unread);
  if (unread == 0) watermarks_.propose(file.name.family, file.status.modified_ns);
}

bool FileSet::is_anchored(std::uint32_t family) const {
  const auto members = families_.find(family);
  return members != families_.end() && std::any_of(members->second.begin(), members->second.end(), [](const auto& member) {
           return !member.second->is_rotated() && !member.second->name().rotated && member.second->position().point.offset > 0;
         });
}

void FileSet::update_watermarks(bool all_seen) {
  std::set<std::uint32_t> new_families;
  for (const auto& [id, file] : files_) {
    const FilePosition& position = file->position();
    const std::int64_t modified_ns = file->status().modified_ns;
    if (file->is_rotated() || file->name().rotated) {
      if (file->has_undelivered_data() && file->status().size != file->delivered_bytes())
        watermarks_.hold_below(position.family, modified_ns);
      continue;
    }
    const bool is_new = !watermarks_.times().contains(position.family);
    if (is_new) new_families.insert(position.family);
    const bool caught_up = position.point.offset > 0 && !file->has_undelivered_data() && !watched_families_.contains(position.family);
    // The file itself stays above the watermark, because it can grow within one tick of the file system's clock.
    if (is_new || (caught_up && all_seen)) watermarks_.propose(position.family, modified_ns - 1);
  }
  // Generations from before a log was first seen are not read.
  for (const FoundFile& file : unmatched_rotations(new_families)) {
    if (new_families.contains(file.name.family)) watermarks_.propose(file.name.family, file.status.modified_ns);
  }
  scan_.result.must_save = scan_.result.must_save || !new_families.empty();
  watched_families_ = watermarks_.families_with_unread_archives();
  watermarks_.end_scan(scan_.conditions);
  std::set<std::uint32_t> gone;
  for (const auto& [family, time] : watermarks_.times()) {
    if (!is_anchored(family)) watched_families_.insert(family);
    if (!families_.contains(family) && !history_.has_family(family)) gone.insert(family);
  }
  if (all_seen || gone.size() > kMaxTrackedFiles) watermarks_.trim(gone);
}

void FileSet::admit_all(std::vector<FoundFile>& found, Accept accept) {
  const std::uint64_t first_serial = next_serial_;
  std::vector<bool> settled(found.size(), true);
  // Active logs first, then plain rotations, then the rest: an original must be tracked before its copy can be recognised.
  for (const int rank : {0, 1, 2}) {
    for (std::size_t i = 0; i < found.size(); ++i) {
      FoundFile& file = found[i];
      if (rank != file.name.copy_rank) continue;
      context_.throw_if_cancelled();
      try {
        settled[i] = admit(file, accept, first_serial + i);
      } catch (const GzipError& e) {
        skip(file, bad_gzip_condition(file.path, e));
        if (!file.matched) watermarks_.set_examined(file.status, file.name.family, file.path);
      } catch (const std::runtime_error& e) {
        scan_.all_seen = false;
        if (file.matched || watermarks_.is_newer(file)) scan_.conditions.add_unreadable(file.path, e.what());
      }
      file.content = {file.status.id, file.content.path()};
    }
  }
  std::vector<FoundFile> remaining;
  for (std::size_t i = 0; i < found.size(); ++i) {
    if (!settled[i]) remaining.push_back(std::move(found[i]));
  }
  found = std::move(remaining);
}

bool FileSet::admit(FoundFile& file, Accept accept, std::uint64_t new_serial) {
  if (accept == Accept::kOwnPosition && !history_.has_inode(file.status.id.inode)) return false;
  if (accept == Accept::kCopy && !(file.name.rotated && history_.has_family(file.name.family))) return false;
  if (!options_.docker.admits(file.content.path(), file.container)) {
    skip(file, std::nullopt);
    return true;
  }
  if (accept == Accept::kAny && files_.size() >= kMaxTrackedFiles) {
    scan_.conditions.add(too_many_files_condition(file.path, kMaxTrackedFiles));
    return true;
  }
  if (!open_as_text(file)) return true;
  std::optional<FilePosition> position = history_.take_own(file, scan_.listing.devices);
  if (!position && accept == Accept::kOwnPosition) return false;
  FilePosition fresh{.serial = new_serial, .family = file.name.family, .was_active = !file.name.numbered};
  if (const auto heir = inherited_serials_.find(file.status.id); heir != inherited_serials_.end() && heir->second.first == file.status)
    fresh.serial = heir->second.second;
  if (!position && options_.start_at_end) {
    fresh.point = file.content.is_compressed() ? file.compressed_end : last_record_end(file.content, options_.tail.scan);
  } else if (!position && (file.name.rotated || file.content.is_compressed())) {
    const Point end = file.content.end_point();
    // An empty file may be a copy in progress.
    const bool has_original = active_families_.contains(fresh.family) || history_.has_family(fresh.family);
    if (end.offset == 0 && has_original) return true;
    if (copies_tracked_file(file, end)) return true;
    position = history_.take_original(file);
    // A position that holds back container messages must stay as it is.
    const bool holds_back = position && readers::resume_offset({position->point.offset, position->point.detail}) < position->point.offset;
    if (accept == Accept::kAny && !holds_back &&
        copies_.was_delivered(file, file.content.is_compressed() ? end.offset : file.content.status().size)) {
      position = position.value_or(fresh);
      position->point = file.content.is_compressed() ? file.compressed_end : file.content.end_point();
    }
    scan_.result.must_save = scan_.result.must_save || position.has_value();
  }
  if (!position && accept != Accept::kAny) return false;
  if (!position && !options_.start_at_end) skip_old_content(file, fresh);
  track(file, position.value_or(fresh));
  return true;
}

// The file is tracked from its end, so that appended lines are read.
void FileSet::skip_old_content(FoundFile& file, FilePosition& position) {
  if (options_.ignore_older_ns == 0 || file.status.modified_ns > scan_.now.wall_ns - options_.ignore_older_ns) return;
  // A log that is already followed loses no generation, however long the connector was stopped.
  if (watermarks_.times().contains(position.family)) return;
  const Point end =
      file.content.is_compressed() ? file.compressed_end : last_record_end(file.content, options_.tail.scan, /*is_finished=*/true);
  if (end.offset == 0 || file.content.status() != file.status) return;
  position.point = end;
  scan_.result.must_save = true;
  ++scan_.old_files;
}

void FileSet::skip(const FoundFile& file, std::optional<Condition> condition) {
  if (file.matched) skipped_[file.status.id] = {file.path, file.status, std::move(condition)};
}

bool FileSet::open_as_text(FoundFile& file) {
  if (!file.content.open()) {
    // It was renamed after the listing. Its position must last until the next scan.
    scan_.all_seen = false;
    return false;
  }
  file.status = file.content.status();
  const std::string head = file.content.read(0, kFingerprintBytes);
  const readers::Compression compression = readers::compression_of_content(head);
  const std::string_view format = compression == readers::Compression::kZstd ? "zstd" : detect_compression(head);
  if (is_sink_position(file.path, head)) {
    skip(file, std::nullopt);
    return false;
  }
  if (readers::includes(options_.compression, compression)) {
    file.compressed_end = file.content.point_at(file.status.size).value_or(Point{});
    file.content.decompress(compression, context_.stop());
  } else if (!format.empty() && options_.tail.scan.lines.encoding != "binary") {
    skip(file, compressed_condition(file, format));
    return false;
  }
  return true;
}

bool FileSet::copies_tracked_file(FoundFile& file, const Point& end) {
  const auto family = families_.find(file.name.family);
  if (family == families_.end() || (!file.content.is_compressed() && !active_families_.contains(family->first))) return false;
  std::vector<TrackedFilePtr> originals;
  for (const auto& [id, original] : family->second) {
    if (CopyDetector::is_plausible(file, *original)) originals.push_back(original);
  }
  for (const TrackedFilePtr& original : originals) {
    // The original has just moved. The next scan finds it and decides.
    if (!original->content().open()) return true;
    const bool is_copy = original->content().contains(end);
    // After the comparison: if a truncation made that fail, the original's position must reach the history now.
    original->verify();
    open_.add(original, scan_.now);
    if (original->state() == TrackedFile::State::kReplaced) {
      remove(original, /*missing=*/true);
      scan_.result.incomplete = true;
    } else if (is_copy) {
      if (const auto held = held_.find(original->position().id); held != held_.end()) held->second = {file.status, end.offset};
      // Without a fingerprint, a truncation of the original would go unnoticed. The next scan compares again.
      if (original->position().point.offset > 0) copies_.add_copy(file.status, original);
      return true;
    }
  }
  return false;
}

void FileSet::track(FoundFile& file, FilePosition position) {
  position.id = file.status.id;
  next_serial_ = std::max(next_serial_, position.serial + 1);
  if (::access((file.content.path() + ".position").c_str(), F_OK) == 0) sink_outputs_.insert(position.id);
  const auto tracked = std::make_shared<TrackedFile>(std::move(file), position, options_.tail, csv_columns_, scan_.now);
  files_.emplace(position.id, tracked);
  families_[position.family].emplace(position.id, tracked);
  if (position.was_active) active_families_.insert(position.family);
  scan_.added.push_back(tracked);
  open_.add(tracked, scan_.now);
}

void FileSet::order_generations() {
  for (const TrackedFilePtr& file : scan_.added) unordered_families_.insert(file->position().family);
  for (const std::uint32_t family : std::exchange(unordered_families_, {})) {
    const bool is_log = active_families_.contains(family) || watermarks_.times().contains(family);
    if (!is_log || !families_.contains(family)) continue;
    std::map<std::pair<bool, std::uint64_t>, TrackedFilePtr> generations;
    for (const auto& [id, member] : families_.at(family)) {
      generations.emplace(std::pair(!member->is_rotated() && !member->name().rotated, member->position().serial), member);
    }
    TrackedFilePtr previous;
    for (const auto& [order, member] : generations) {
      if (previous) previous->set_successor(member);
      member->read_after(std::exchange(previous, member));
    }
  }
  // A symbolic link can be pointed at a file of another family.
  for (const TrackedFilePtr& file : scan_.added) {
    const auto previous = scan_.vacated_paths.find(file->path());
    if (previous == scan_.vacated_paths.end() || previous->second->position().family == file->position().family) continue;
    if (!file->must_wait()) file->read_after(previous->second);
  }
}

void FileSet::order_by_plan() {
  const readers::Plan* const plan = options_.tail.scan.plan.get();
  if (plan == nullptr || plan->inputs().empty()) return;
  std::multimap<std::size_t, TrackedFilePtr> ordered;
  for (const auto& [id, file] : files_) {
    const readers::Plan::Input* const input = plan->input(file->content().path());
    ordered.emplace(input != nullptr ? input->index : 0, file);
  }
  planned_order_.clear();
  for (const auto& [index, file] : ordered) planned_order_.push_back(file);
}

void FileSet::collect_conditions() {
  Conditions& conditions = scan_.conditions;
  conditions.add_problems(scan_.listing);
  if (options_.all == nullptr) conditions.add_unmatched(scan_.listing, /*follows_files=*/!files_.empty());
  conditions.add_unread_containers(scan_.listing, options_.docker);
  for (const auto& [id, skipped] : skipped_) {
    if (skipped.condition) conditions.add(*skipped.condition);
  }
  for (const FileId& id : sink_outputs_) conditions.add(sink_output_condition(files_.at(id)->path()));
  for (const auto& [id, file] : files_) {
    if (!file->error().empty()) conditions.add_read_error(*file);
    if (file->partial_line_bytes() > 0) conditions.add_partial_line(*file, options_.tail);
  }
  for (const TrackedFilePtr& file : scan_.vanished) {
    if (!history_.is_inode_missing(file->position().id.inode)) continue;
    context_.log(LogLevel::kWarn, fmt::format("{} was deleted or moved away with {} unread bytes while it was closed; raise max_files",
                                              file->path(), file->status().size - file->delivered_bytes()));
  }
}

SourceState FileSet::state() const {
  SourceState state{.next_serial = next_serial_,
                    .files = history_.positions(),
                    .watermarks = watermarks_.times(),
                    .csv_columns = csv_columns_.stored(),
                    .csv_plan = csv_columns_.stored_plan(),
                    .containers = unfinished_containers()};
  for (const auto& [id, file] : files_) {
    if (file->position().point.offset > 0) state.files.push_back(file->position());
  }
  return state;
}

}  // namespace sluice::file_source
