// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <csignal>
#include <filesystem>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/value.hpp>

#include "core/base/result.hpp"
#include "runtime/plugin/child_process.hpp"

namespace sluice::app {

// A further `sluice copy`, since a process can run only one job. It has its own process group, and is killed if this object goes first.
class ChildCopy {
 public:
  // Its output goes to files in `directory`. Unless `is_json`, it prints its messages on this process's standard error.
  [[nodiscard]] static Result<ChildCopy> start(std::vector<std::string> arguments, const std::filesystem::path& directory, bool is_json);
  // The JSON that the last child has printed there, also that of an earlier command. Null if it is missing or incomplete.
  [[nodiscard]] static boost::json::value output_in(const std::filesystem::path& directory);
  [[nodiscard]] static Result<void> replace_output(const std::filesystem::path& directory, const boost::json::value& output);

  // Valid until finish().
  [[nodiscard]] pid_t id() const { return id_; }
  void await() const;
  // Call it once, after await().
  [[nodiscard]] siginfo_t finish() const { return plugin::end_child(id_); }
  // The error that it has reported as JSON, or else how it has ended.
  [[nodiscard]] Error error(const siginfo_t& exit) const;

 private:
  ChildCopy(pid_t id, plugin::Pipe lifeline, std::filesystem::path directory)
      : id_(id), lifeline_(std::move(lifeline)), directory_(std::move(directory)) {}

  pid_t id_;
  plugin::Pipe lifeline_;
  std::filesystem::path directory_;
};

// Runs a ChildCopy with --json, and returns its result or its error.
[[nodiscard]] Result<boost::json::value> run_child_copy(std::vector<std::string> arguments, const std::filesystem::path& directory,
                                                        const std::stop_token& stop);
// The arguments with which a ChildCopy repeats this process's command.
[[nodiscard]] std::vector<std::string> own_copy_arguments();

}  // namespace sluice::app
