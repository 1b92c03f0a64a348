// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/check_connector.hpp"

#include <fmt/format.h>

#include "runtime/config/plugin_config.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/plugin/outcome.hpp"

namespace sluice::app {
namespace {

void check_offered_connector(const config::ConnectorConfig& connector, const auto& offered, std::vector<config::Finding>& out) {
  const auto report = [&](std::string_view problem) {
    out.push_back(config::error_at(connector.origin, fmt::format("`{}` {}", offered.id, problem)));
  };
  if (!offered.is_sink) return;
  if (connector.workers > 1 && !offered.parallel) report("supports only one worker; remove `workers`");
  if (connector.ordering != config::Ordering::kNone && !offered.ordered) report(R"(does not preserve record order; set ordering = "none")");
  if (connector.ordering != config::Ordering::kPartition && offered.own_positions)
    report(R"(stores its own offsets; set ordering = "partition")");
}

}  // namespace

plugin::TrialRequest trial_request(const config::ConnectorConfig& connector) {
  plugin::TrialRequest out;
  out.plugin = connector.resolved_plugin.file;
  out.connector = connector.connector;
  out.is_sink = connector.type == config::ConnectorType::kSink;
  out.config_json = connector.plugin_config_json;
  out.secrets = connector.secrets;
  out.workers = connector.workers;
  return out;
}

std::vector<config::Finding> check_capabilities(const config::ConnectorConfig& connector, const plugin::PluginDescription& description) {
  const bool is_sink = connector.type == config::ConnectorType::kSink;
  std::vector<config::Finding> out;
  for (const auto& offered : description.connectors) {
    if (offered.is_sink == is_sink && (connector.connector.empty() || offered.id == connector.connector))
      check_offered_connector(connector, offered, out);
  }
  return out;
}

std::optional<config::Finding> validation_error(const config::ConnectorConfig& connector,
                                                const Result<std::optional<plugin::Outcome>>& validated) {
  if (!validated) return config::error_at(connector.origin, validated.error().to_string());
  const auto& outcome = *validated;
  if (!outcome) return std::nullopt;
  return config::error_at(config::origin_of_pointer(connector.plugin_config_origins, outcome->pointer),
                          fmt::format("`{}`: {}{}{}", config::pointer_path(connector.plugin_config_origins, outcome->pointer),
                                      outcome->text, outcome->hint.empty() ? "" : "; ", outcome->hint));
}

std::vector<config::Finding> check_connector(const config::ConnectorConfig& connector, plugin::PluginCatalog& plugins) {
  if (!connector.enabled) return {};
  const plugin::TrialRequest request = trial_request(connector);
  const auto description = plugins.inspect(request.plugin);
  if (!description) return {config::error_at(connector.origin, description.error().to_string())};
  std::vector<config::Finding> out = check_capabilities(connector, *description);
  if (auto error = validation_error(connector, plugins.validate(request))) out.push_back(*std::move(error));
  return out;
}

}  // namespace sluice::app
