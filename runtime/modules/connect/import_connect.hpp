// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>

#include "runtime/app/console.hpp"

namespace sluice::app {

struct ImportConnectOptions {
  std::string file;  // "-" is standard input
  std::string worker;
  std::string name;
  std::filesystem::path config = "sluice.toml";
  bool dry_run = false;
};

// Translates a Kafka Connect configuration, validates it, and writes it to the connector directory. It contacts no server.
[[nodiscard]] Result<ExitCode> import_connect(const Console& console, const ImportConnectOptions& options);

}  // namespace sluice::app
