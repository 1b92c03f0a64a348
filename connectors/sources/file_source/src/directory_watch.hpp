// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "posix.hpp"
#include "rotation/missed_files.hpp"

namespace sluice::file_source {

// Wakes a waiting poll when something happens in the watched directories. The caller also
// scans from time to time, because inotify can run out of watches, lose events and is silent on network file systems. Worker only, except
// interrupt().
class DirectoryWatch {
 public:
  DirectoryWatch();

  // Also for one that is watched already: it may have been deleted and made again. Returns why the kernel refused, or nothing.
  [[nodiscard]] std::optional<std::string> watch(const std::string& directory);
  void unwatch(const std::string& directory);
  // Takes what happened so far; true if names changed (created, moved, deleted, or events were lost).
  [[nodiscard]] bool take_events();
  // The real paths of the files that were created, written and deleted in the directory, by the events taken since forget_events().
  [[nodiscard]] std::vector<std::string> missed_files(const std::string& directory) const;
  // The directories and logs of containers that were deleted, by the events taken since the last call.
  [[nodiscard]] std::vector<std::string> take_deleted_containers() { return std::exchange(deleted_containers_, {}); }
  void forget_events(const std::string& directory);
  // Returns when something happened, was interrupted, or after that time.
  void wait(std::uint64_t timeout_ns) const;
  // [any-thread] Ends this and every later wait.
  void interrupt() const;

 private:
  void note_deletion(int id, const std::string& name);

  FileHandle events_;
  int start_error_ = 0;  // why events_ is not open
  FileHandle interrupted_;
  std::map<std::string, int> watches_;
  std::map<int, MissedFiles> missed_;  // by watch
  std::vector<std::string> deleted_containers_;
};

}  // namespace sluice::file_source
