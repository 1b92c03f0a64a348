// SPDX-License-Identifier: Apache-2.0
// The text of the files that `sluice init` writes.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "core/client/topic.hpp"
#include "runtime/app/commands/init/preset.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::app {

struct JobConnector {
  std::string key{};
  std::string plugin{};  // an id or an absolute path
  plugin::ConnectorDescriptor descriptor{};
  Preset preset{};
};

[[nodiscard]] std::string daemon_file_text(const std::vector<std::filesystem::path>& plugin_path);
[[nodiscard]] std::string source_file_text(JobConnector source, const JobConnector& sink, const client::TopicName& topic);
// The sink reads the topics that `source` writes.
[[nodiscard]] std::string sink_file_text(JobConnector sink, const JobConnector& source, const client::TopicName& topic);

}  // namespace sluice::app
