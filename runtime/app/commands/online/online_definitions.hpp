// SPDX-License-Identifier: Apache-2.0
// Commands that manage the connectors which are stored in the daemon.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

struct DefinitionOptions {
  std::string target{};  // a key, or a file of TOML or JSON; "-" = standard input
  std::optional<std::uint64_t> version{};
  std::optional<std::uint64_t> expected_version{};
  bool dry_run = false;
  bool confirmed = false;
};

using DefinitionCommand = Result<ExitCode>(const Console& console, const Remote& remote, const DefinitionOptions& options);

DefinitionCommand connector_validate;
DefinitionCommand connector_create;
DefinitionCommand connector_diff;
DefinitionCommand connector_apply;
DefinitionCommand connector_show;
DefinitionCommand connector_versions;
DefinitionCommand connector_rollback;
DefinitionCommand connector_delete;

}  // namespace sluice::app
