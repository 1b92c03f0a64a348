// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace sluice::app {

// Detects changes to the connector files of a directory by polling. Unlike inotify, polling follows symlinks that are swapped anywhere
// on the path, as in a Kubernetes ConfigMap, and works on network file systems. Not thread-safe.
class DirectoryWatch {
 public:
  explicit DirectoryWatch(std::vector<std::filesystem::path> paths) : paths_(std::move(paths)), reported_(scan()), latest_(reported_) {}

  // Returns true once per change, when two polls in a row have seen the same files. That skips files that are still being written.
  [[nodiscard]] bool poll();

 private:
  using Listing = std::map<std::string, std::string>;  // path → inode, size and change time

  [[nodiscard]] Listing scan() const;
  [[nodiscard]] static Listing scan(const std::filesystem::path& directory);

  std::vector<std::filesystem::path> paths_;  // directories or job files
  Listing reported_;
  Listing latest_;
};

}  // namespace sluice::app
