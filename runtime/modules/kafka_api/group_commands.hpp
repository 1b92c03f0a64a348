// SPDX-License-Identifier: Apache-2.0
// `sluice group`: the consumer groups of Kafka clients.
#pragma once

#include "runtime/app/commands/online/online.hpp"

namespace sluice::app {

struct GroupOptions {
  std::string name;
  ConnectorSeek target;  // `delete` uses only its topic
  bool confirmed = false;
};

using GroupCommand = Result<ExitCode>(const Console& console, const Remote& remote, const GroupOptions& options);
[[nodiscard]] Result<ExitCode> group_list(const Console& console, const Remote& remote, const GroupOptions& options);
[[nodiscard]] Result<ExitCode> group_describe(const Console& console, const Remote& remote, const GroupOptions& options);
[[nodiscard]] Result<ExitCode> group_delete(const Console& console, const Remote& remote, const GroupOptions& options);
[[nodiscard]] Result<ExitCode> group_reset(const Console& console, const Remote& remote, const GroupOptions& options);

}  // namespace sluice::app
