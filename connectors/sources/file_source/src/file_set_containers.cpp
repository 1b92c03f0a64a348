// SPDX-License-Identifier: Apache-2.0
// The part of FileSet that reports the containers that were removed with unread lines.
#include <fmt/format.h>

#include <iterator>
#include <utility>

#include "file_set.hpp"

namespace sluice::file_source {
namespace {

// With these limits, the names fit into the state beside the positions.
constexpr std::size_t kStoredContainersMax = 2048;
constexpr std::size_t kStoredNameBytesMax = 64;
constexpr const char* kKeepContainers = "Remove containers only while the source runs, or use Docker's fluentd driver and forward_source.";

}  // namespace

void FileSet::follow_containers() {
  // A container is kept for one more scan, because the events of its removal may not have been taken yet.
  for (auto it = containers_.begin(); it != containers_.end();) {
    const bool is_listed = scan_.listing.directories.contains(it->first) || !scan_.listing.proves_absence_of(it->first);
    it = std::exchange(it->second.is_listed, is_listed) || is_listed ? std::next(it) : containers_.erase(it);
  }
  std::set<std::string> opened;
  for (const TrackedFilePtr& file : scan_.added) opened.insert(directory_of(file->path()));
  for (const std::string& directory : scan_.listing.directories) {
    if (!is_container_directory(directory)) continue;
    const auto [entry, is_new] = containers_.try_emplace(directory);
    KnownContainer& known = entry->second;
    known.is_watched = !is_new;
    // The watch starts after this scan, so only another scan finds a log that is created in between.
    scan_.result.incomplete = scan_.result.incomplete || is_new;
    known.is_settled = known.is_settled || opened.contains(directory);
    if (known.is_settled) continue;
    try {
      if (!known.container) known.container.emplace(directory);
      known.container->refresh();
    } catch (const std::runtime_error&) {
      known.container.reset();  // it is being created or removed
    }
  }
  if (scan_.listing.problems.empty()) report_containers_removed_while_stopped();
  ContainerNames unfinished = unfinished_containers();
  scan_.result.must_save = scan_.result.must_save || unfinished != unfinished_containers_;
  unfinished_containers_ = std::move(unfinished);
}

void FileSet::report_deleted_container(const std::string& path) {
  const bool is_directory = is_container_directory(path);
  const std::string directory = is_directory ? path : directory_of(path);
  if (!options_.docker.is_enabled() || !is_container_directory(directory) || !patterns_.matches(log_of_container(directory))) return;
  KnownContainer& known = containers_[directory];
  // A watched container without a deleted log has never written one.
  if (known.is_settled || (is_directory && known.is_watched) || (known.container && !options_.docker.selects(*known.container))) return;
  if (try_status_of_path(log_of_container(directory))) return;
  known.is_settled = true;
  report_loss(fmt::format("the container {} was removed before the source could open its log, so any lines in it are lost",
                          known.container ? known.container->name() : directory.substr(directory.rfind('/') + 1)),
              std::nullopt, kKeepContainers);
}

void FileSet::report_containers_removed_while_stopped() {
  if (expected_containers_.empty()) return;
  scan_.result.must_save = true;
  for (const auto& [id, file] : scan_.listing.files) expected_containers_.erase(parse_log_name(real_path(file.path)).family);
  for (const auto& [family, name] : std::exchange(expected_containers_, {})) {
    report_loss(fmt::format("the container {} was removed or moved while the source was stopped, so any later lines of it are lost", name),
                std::nullopt, kKeepContainers);
  }
}

ContainerNames FileSet::unfinished_containers() const {
  ContainerNames names = expected_containers_;
  if (!options_.docker.is_enabled()) return names;
  for (const auto& [id, file] : files_) {
    const std::optional<Container>& container = file->container();
    if (!container || names.size() >= kStoredContainersMax) continue;
    const bool has_unread = file->content().is_compressed() ? file->has_undelivered_data() : file->delivered_bytes() < file->status().size;
    if (container->is_running() || has_unread) names.emplace(file->position().family, container->name().substr(0, kStoredNameBytesMax));
  }
  return names;
}

}  // namespace sluice::file_source
