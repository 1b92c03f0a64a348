// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

struct ImportRegistryOptions {
  std::string url;
  std::string login_file;  // USER:PASSWORD, or a bearer token
  std::string ca_file;
  bool drop_unsupported = false;
  bool dry_run = false;
};

// Copies the schemas and compatibility settings of another registry. It sends that registry only GET requests, and checks everything for
// conflicts before it stores anything.
[[nodiscard]] Result<ExitCode> import_registry(const Console& console, const ServerOptions& server, const ImportRegistryOptions& options);

}  // namespace sluice::app
