// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

struct TopOptions {
  double interval_seconds = 2;
  std::string sort = "health";
  bool once = false;
};

// `sluice top`: a live table of connectors. Prints one sample with `once`, with --json, and without a terminal.
[[nodiscard]] Result<ExitCode> show_top(const Console& console, const ServerOptions& server, const TopOptions& options);

}  // namespace sluice::app
