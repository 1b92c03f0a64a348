// SPDX-License-Identifier: Apache-2.0
// The `sluice cluster` commands.
#pragma once

#include <filesystem>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

enum class MemberAction : std::uint8_t { kInit, kJoin, kReplace, kGrow, kRecover };

struct MemberCommand {
  std::filesystem::path config = "sluice.toml";
  bool confirmed = false;  // --yes of replace, --accept-loss of recover
};

// Changes the data directory of a stopped node.
[[nodiscard]] Result<ExitCode> change_member(const Console& console, MemberAction action, const MemberCommand& command);
// Exits with kFailure unless the cluster is healthy.
[[nodiscard]] Result<ExitCode> cluster_status(const Console& console, const ServerOptions& server, bool with_replicas);
// Raises the feature level to the newest one of the daemon's release.
[[nodiscard]] Result<ExitCode> upgrade_cluster(const Console& console, const ServerOptions& server, bool confirmed);

}  // namespace sluice::app
