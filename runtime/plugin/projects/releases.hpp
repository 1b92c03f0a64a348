// SPDX-License-Identifier: Apache-2.0
// A release is the immutable directory .releases/NUMBER that `sluice plugin install` writes into a plugin directory. The link NAME
// selects a plugin's current release. See docs/internals/plugin-loading.md.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <sluice/os/file_descriptor.hpp>

#include "core/base/result.hpp"

namespace sluice::plugin {

[[nodiscard]] bool is_in_release(const std::filesystem::path& file);

// Resolves the links of a path that leads into a release, so that a later install does not change its meaning. Other paths stay.
[[nodiscard]] std::filesystem::path pinned_to_release(const std::filesystem::path& file);

// No install deletes the release of `file` while the descriptor is open. It is closed if the file is in no release.
[[nodiscard]] FileDescriptor hold_release(const std::filesystem::path& file);

// A release that is being written. The destructor deletes it unless it was published.
class NewRelease {
 public:
  // Creates `place` if needed. If another install runs there, calls `on_wait` and blocks until it ends.
  [[nodiscard]] static Result<NewRelease> begin(const std::filesystem::path& place, const std::function<void()>& on_wait);
  NewRelease(NewRelease&&) = default;
  NewRelease& operator=(NewRelease&&) = delete;
  ~NewRelease();

  [[nodiscard]] const std::filesystem::path& directory() const { return directory_; }
  // Syncs the release and switches the link of each plugin to it atomically. Then deletes the unused releases.
  [[nodiscard]] Result<void> publish(const std::vector<std::string>& plugins);

 private:
  NewRelease(FileDescriptor lock, std::filesystem::path directory) : lock_(std::move(lock)), directory_(std::move(directory)) {}

  FileDescriptor lock_;
  std::filesystem::path directory_;
  bool published_ = false;
};

}  // namespace sluice::plugin
