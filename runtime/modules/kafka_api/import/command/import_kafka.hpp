// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace sluice::app {

// Names or shell patterns. Without `included`, every name is selected that is not excluded.
struct NameSelection {
  std::vector<std::string> included{};
  std::vector<std::string> excluded{};

  [[nodiscard]] static bool matches(const std::string& pattern, const std::string& name);
  [[nodiscard]] bool is_empty() const;
  [[nodiscard]] bool selects(const std::string& name) const;
};

struct ImportKafkaOptions {
  std::string brokers{};
  std::filesystem::path command_config{};
  NameSelection topics{};
  NameSelection groups{};
  bool follow = false;
};

// `sluice import kafka`. Installs handlers for SIGINT and SIGTERM. See docs/internals/import.md.
[[nodiscard]] Result<ExitCode> import_kafka(const Console& console, const ServerOptions& server, const ImportKafkaOptions& options);

}  // namespace sluice::app
