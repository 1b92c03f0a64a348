// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/plugin_schemas.hpp"

#include <string>
#include <utility>

#include "runtime/transform/python/script_files.hpp"

namespace sluice::app {

std::shared_ptr<plugin::PluginCatalog> make_plugin_catalog(const config::DaemonConfig& daemon, const std::filesystem::path& copy_dir) {
  return std::make_shared<plugin::PluginCatalog>(plugin::PluginCatalog::Options{.search_path = daemon.plugin_path,
                                                                                .probe_program = {},
                                                                                .copy_dir = copy_dir,
                                                                                .probe_timeout = daemon.plugin_probe_timeout,
                                                                                .python = daemon.plugin_python,
                                                                                .python_files = transform::python_script_files});
}

config::PluginConnector to_plugin_connector(const plugin::PluginDescription& plugin, const plugin::ConnectorDescriptor& connector) {
  return {.id = connector.id,
          .type = connector.is_sink ? config::ConnectorType::kSink : config::ConnectorType::kSource,
          .config_schema_json = connector.config_schema_json,
          .node_local = connector.node_local,
          .parallel = connector.parallel,
          .resolved = {.file = plugin.file.string(),
                       .version = plugin.version,
                       .code_digest = plugin.code_digest,
                       .state_version = connector.state_version},
          .ordered = connector.ordered,
          .compares = connector.action("compare_describe") != nullptr};
}

config::SchemaSource schemas_of(std::shared_ptr<plugin::PluginCatalog> plugins) {
  return [plugins = std::move(plugins)](const std::string& name, const std::string& pin) -> Result<std::vector<config::PluginConnector>> {
    SLUICE_TRY(const auto description, plugins->select(name, pin));
    std::vector<config::PluginConnector> out;
    out.reserve(description.connectors.size());
    for (const auto& connector : description.connectors) out.push_back(to_plugin_connector(description, connector));
    return out;
  };
}

}  // namespace sluice::app
