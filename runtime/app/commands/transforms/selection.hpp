// SPDX-License-Identifier: Apache-2.0
// Finds the job or the connector that `sluice preview` or `sluice test` names. Only the references in transforms must resolve.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/config/loader.hpp"

namespace sluice::app {

struct DryRunSelection {
  std::filesystem::path config{};  // the file that defines the daemon
  config::DaemonConfig daemon{};
  std::string job{};  // empty if one connector is selected
  std::vector<config::ConnectorConfig> connectors{};
};

[[nodiscard]] Result<DryRunSelection> select_connector(const std::filesystem::path& config_file, const std::string& key);
// `name` is a job file, or the name of a job of `config_file` or in NAME.toml. Relative paths start at `directory`.
[[nodiscard]] Result<DryRunSelection> select_job(const std::filesystem::path& config_file, const std::string& name,
                                                 const std::filesystem::path& directory = {});
// A name that is a connector's key means that connector.
[[nodiscard]] Result<DryRunSelection> select_connector_or_job(const std::filesystem::path& config_file, const std::string& name);

}  // namespace sluice::app
