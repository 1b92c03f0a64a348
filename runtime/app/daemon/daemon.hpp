// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <memory>
#include <vector>

#include "runtime/app/console.hpp"

namespace sluice::plugin {
class PluginCatalog;
}

namespace sluice::app {

class JobObserver;

struct RunOptions {
  std::filesystem::path config = "sluice.toml";
  std::filesystem::path pid_file{};  // empty = none
  bool check_plugins = false;
  bool until_drained = false;
  bool strict = false;
  bool fresh = false;
  double idle_seconds = 7;
  bool idle_seconds_given = false;                    // sources that say when they have finished must then be idle too
  JobObserver* observer = nullptr;                    // with one, every source waits for slow sinks
  std::shared_ptr<plugin::PluginCatalog> plugins{};   // of a caller that has already inspected them
  std::vector<std::filesystem::path> further_jobs{};  // files or directories that run together with `config`
};

// `sluice run`: the daemon, until SIGTERM or SIGINT. Call it on the main thread before any other thread exists. Does not return: the
// process leaves by _Exit, because plugins are mapped and a call into one may never have come back.
[[noreturn]] void run_daemon(const Console& console, const RunOptions& options);

}  // namespace sluice::app
