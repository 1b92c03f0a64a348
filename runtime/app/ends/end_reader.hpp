// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <mutex>
#include <vector>

#include "runtime/app/ends/rule.hpp"
#include "runtime/config/known_plugins.hpp"

namespace sluice::app {

// Derives the topics of connectors from their settings and their plugins' job declarations. Thread-safe.
class EndReader {
 public:
  // Load the connectors with the result, so that no plugin is inspected twice. It must not outlive this object.
  [[nodiscard]] config::SchemaSource recording(config::SchemaSource schemas);
  // May compile the sources' transforms.
  [[nodiscard]] JobEnds read(const config::DaemonConfig& daemon, const std::vector<config::ConnectorConfig>& connectors) const;

 private:
  [[nodiscard]] SourceEnd read_source(const config::ConnectorConfig& source) const;

  mutable std::mutex mutex_;
  std::map<config::WantedPlugin, std::vector<config::PluginConnector>> plugins_;
};

}  // namespace sluice::app
