// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/config/daemon_config.hpp"
#include "runtime/config/loader.hpp"

namespace sluice::app {

// Compares the topic options of connector files with the topics of the running daemon, for `sluice check`.
class ExistingTopics {
 public:
  // Returns warnings. There are none if the daemon does not respond.
  [[nodiscard]] std::vector<config::Finding> compare(const config::DaemonConfig& daemon, const config::ConnectorConfig& connector);

 private:
  std::optional<std::map<std::string, client::TopicOptions>> options_;  // by name; fetched on first use
};

}  // namespace sluice::app
