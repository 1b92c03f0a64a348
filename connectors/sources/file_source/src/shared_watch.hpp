// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <sluice/context.hpp>

#include "directory_watch.hpp"

namespace sluice::file_source {

// What the readers of one instance have in common: one watch over all their directories, the gauges and the conditions. Worker only, except
// interrupt().
class SharedWatch {
 public:
  explicit SharedWatch(Context& context);

  struct Sight {
    std::set<std::string> directories = {};
    std::size_t open_files = 0;
    std::size_t problems = 0;
    std::vector<Condition> conditions = {};
  };
  // What the reader of a folder, or of all, has just seen. Its directories are watched from now on.
  void show(const std::string& folder, Sight sight);
  void forget(const std::string& folder);
  // The instance has finished when all its readers have.
  void set_finished(const std::string& folder, bool finished);
  // Whether files are open that were in this folder, though it may be gone.
  [[nodiscard]] bool follows(const std::string& folder) const;
  // Another number than before: names have changed in a watched directory.
  [[nodiscard]] std::uint64_t changes();
  // The files that came and went in the reader's directories since its last show().
  [[nodiscard]] std::vector<std::string> missed_files(const std::string& folder);
  // As in DirectoryWatch. Call it after missed_files(), which takes the events.
  [[nodiscard]] std::vector<std::string> take_deleted_containers() { return watch_.take_deleted_containers(); }
  // Returns when something happened, was interrupted, or after that time.
  void wait(std::uint64_t timeout_ns) {
    if (!std::exchange(skip_wait_, false)) watch_.wait(timeout_ns);
  }
  // A reader has work left that no event will announce.
  void skip_next_wait() { skip_wait_ = true; }
  // [any-thread] Ends this and every later wait.
  void interrupt() const { watch_.interrupt(); }

 private:
  void publish(const std::vector<Condition>& before, const std::vector<Condition>& now);
  void watch(const std::string& directory);
  void unwatch(const std::string& directory);

  Context& context_;
  DirectoryWatch watch_;
  std::map<std::string, Sight> readers_;  // by folder
  std::size_t open_files_shown_ = 0;      // sums over them
  std::size_t problems_shown_ = 0;
  std::set<std::string> refused_;     // directories that the kernel does not watch
  std::set<std::string> unfinished_;  // folders
  bool finished_ = false;             // as last reported
  std::uint64_t changes_ = 0;
  std::map<std::pair<std::string, std::string>, int> reporters_;  // how many readers show a condition, by code and subject
  bool skip_wait_ = false;
  Gauge open_files_;
  Gauge problems_;
};

}  // namespace sluice::file_source
