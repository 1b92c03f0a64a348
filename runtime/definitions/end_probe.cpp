// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/end_probe.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/pipeline/supervisor/connector_plugin.hpp"
#include "runtime/pipeline/supervisor/detached_action.hpp"
#include "runtime/plugin/trial.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

// Longer than the usual connection timeout, so that the connector reports the cause.
constexpr std::chrono::seconds kEndProbeTimeout{15};

// The error is the finished response.
using ProbeStep = std::expected<json::object, json::object>;

json::object probe_message(std::string_view severity, std::string_view code, std::string_view text, std::string_view hint) {
  return {{"severity", severity}, {"code", code}, {"text", text}, {"hint", hint}};
}

json::object probe_response(std::string_view result, json::object message = {}) {
  json::array messages;
  if (!message.empty()) messages.emplace_back(std::move(message));
  return {{"result", result}, {"messages", std::move(messages)}};
}

json::object probe_skipped(std::string_view why) {
  return probe_response("skipped", probe_message("info", "", why, ""));
}

json::object probe_failed(const plugin::Outcome& why) {
  return probe_response("failed", probe_message("error", why.code, why.text, why.hint));
}

json::object probe_failed(const Error& why) {
  return probe_response("failed", probe_message("error", why.code(), why.message(), ""));
}

// An address or a path may mean something else on this node.
std::optional<json::object> skip_if_elsewhere(const EndProbe& probe, const config::ConnectorConfig& connector) {
  if (!config::is_pinned_elsewhere(probe.service.loaded()->daemon, connector.node)) return std::nullopt;
  return probe_skipped(fmt::format("The connector will run on node `{}`. Only that node's console can try it.", connector.node));
}

config::ConnectorConfig with_plugin_settings(config::ConnectorConfig connector, const json::object& patch) {
  json::value settings = json::parse(connector.plugin_config_json);
  config::merge_patch(settings.as_object(), patch);
  connector.plugin_config_json = json::serialize(settings);
  return connector;
}

config::ConnectorConfig with_all_tables(const EndProbe& probe, const config::ConnectorConfig& connector) {
  json::object patch;
  patch["tables"].emplace_array().emplace_back(probe.end.declaration.tables.all);
  return with_plugin_settings(connector, patch);
}

// `task` completes the sentence "The plugin cannot ...".
ProbeStep act_on_tables(const EndProbe& probe, config::ConnectorConfig connector, const plugin::ActionCall& call, std::string_view task) {
  const auto description = probe.plugins.inspect(pipeline::plugin_file_of(connector));
  if (!description) return std::unexpected(probe_failed(description.error()));
  const auto has_action = [&](const plugin::ConnectorDescriptor& offered) {
    const plugin::ActionDescriptor* const action = offered.action(call.name);
    return !offered.is_sink && (connector.connector.empty() || offered.id == connector.connector) && action != nullptr &&
           action->is_detached;
  };
  if (probe.end.declaration.tables.all.empty() || std::ranges::none_of(description->connectors, has_action))
    return std::unexpected(probe_skipped(fmt::format("`{}` cannot {} before the job starts.", connector.plugin, task)));
  if (auto skipped = skip_if_elsewhere(probe, connector)) return std::unexpected(*std::move(skipped));
  connector.isolation = config::Isolation::kProcess;
  const auto loaded = pipeline::ConnectorPlugin(probe.plugins, connector).load();
  if (!loaded) return std::unexpected(probe_failed(loaded.error()));
  const auto result = pipeline::run_detached(*loaded, connector, call, {.timeout = kEndProbeTimeout, .stop = probe.stop});
  if (!result) return std::unexpected(probe_failed(result.error()));
  if (!*result) return std::unexpected(probe_failed(result->error()));
  boost::system::error_code malformed;
  json::value response = json::parse(**result, malformed);
  if (response.is_object()) return std::move(response.get_object());
  return std::unexpected(probe_failed(Error(plugin::Errc::kBadDescriptor, fmt::format("action '{}' returned no JSON object", call.name))));
}

json::array list_member(const json::object& from, std::string_view key) {
  const json::value* const member = from.if_contains(key);
  return member != nullptr && member->is_array() ? member->get_array() : json::array();
}

std::string text_at_pointer(const json::value& from, std::string_view pointer) {
  boost::system::error_code absent;
  const json::value* const found = from.find_pointer(pointer, absent);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : "";
}

// Neither the source nor the loader may find a wildcard, a separator or a reference in the name.
std::string literal_table_name(std::string_view name, const std::string& quote) {
  const bool is_plain = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") == std::string_view::npos;
  if (is_plain) return std::string(name);
  std::string out = quote;
  for (; !name.empty(); name.remove_prefix(1))
    out.append(name.starts_with("${") || (!quote.empty() && name.starts_with(quote)) ? 2 : 1, name.front());
  return out + quote;
}

std::string tables_entry(const json::value& table, const std::string& quote) {
  const std::string schema = literal_table_name(text_at_pointer(table, "/schema"), quote);
  return (schema.empty() ? "" : schema + ".") + literal_table_name(text_at_pointer(table, "/name"), quote);
}

}  // namespace

Result<plugin::TrialReport> open_for_trial(plugin::PluginCatalog& plugins, const config::ConnectorConfig& connector) {
  return plugins.trial({.plugin = pipeline::plugin_file_of(connector),
                        .connector = connector.connector,
                        .is_sink = connector.type == config::ConnectorType::kSink,
                        .config_json = connector.plugin_config_json,
                        .secrets = connector.secrets,
                        .deadline = kEndProbeTimeout,
                        .key = connector.key});
}

Result<json::object> test_connection(const EndProbe& probe) {
  SLUICE_TRY(const auto connector, probe.service.resolve(probe.end.document));
  const config::JobConnectionTest& test = probe.end.declaration.test;
  const json::object written = config::object_at(probe.end.document.values, "plugin_config");
  if (!test.creates.empty() && (test.only_with.empty() || written.contains(test.only_with)))
    return probe_skipped(fmt::format("The settings are valid, but opening `{}` would create {}.", connector.plugin, test.creates));
  if (auto skipped = skip_if_elsewhere(probe, connector)) return *std::move(skipped);
  const auto report = open_for_trial(probe.plugins, with_plugin_settings(connector, test.settings));
  if (!report) return probe_failed(report.error());
  if (report->failure && report->failure->code == "secret_state.unavailable")
    return probe_skipped("The settings are valid, but trying the login could spend its refresh token.");
  if (std::ranges::count(report->conditions, "tap.discovery_pending", &plugin::Condition::code) > 0)
    return probe_skipped("The settings are valid, but the program's discovery takes longer than a test may.");
  const bool is_refused = std::ranges::count(report->conditions, "http.probe_failed", &plugin::Condition::code) > 0;
  json::object response = report->failure ? probe_failed(*report->failure) : probe_response(is_refused ? "failed" : "ok");
  for (const plugin::Condition& condition : report->conditions) {
    response["messages"].as_array().emplace_back(
        probe_message(plugin::to_string(condition.severity), condition.code, condition.text, condition.hint));
  }
  return response;
}

Result<json::object> list_tables(const EndProbe& probe) {
  SLUICE_TRY(const auto connector, probe.service.resolve(probe.end.document));
  const plugin::ActionCall call{"compare_catalog", "{}"};
  const ProbeStep chosen = act_on_tables(probe, connector, call, "list tables");
  if (!chosen) return chosen.error();
  const ProbeStep all = act_on_tables(probe, with_all_tables(probe, connector), call, "list tables");
  if (!all) return all.error();
  json::array tables;
  std::set<std::string> listed;
  for (const ProbeStep* catalog : {&chosen, &all}) {
    for (const json::value& table : list_member(**catalog, "tables")) {
      const std::string entry = tables_entry(table, probe.end.declaration.tables.quote);
      if (!listed.insert(entry).second) continue;
      tables.emplace_back(json::object{{"schema", text_at_pointer(table, "/schema")},
                                       {"name", text_at_pointer(table, "/name")},
                                       {"entry", entry},
                                       {"selected", catalog == &chosen},
                                       {"problem", text_at_pointer(table, "/problem/text")}});
    }
  }
  json::object response = probe_response("ok");
  response["tables"] = std::move(tables);
  return response;
}

Result<json::object> sample_rows(const EndProbe& probe, const std::string& schema, const std::string& table) {
  SLUICE_TRY(const auto connector, probe.service.resolve(probe.end.document));
  const json::object arguments{{"schema", schema}, {"name", table}, {"source_state", ""}};
  const ProbeStep sample =
      act_on_tables(probe, with_all_tables(probe, connector), {"sample_rows", json::serialize(arguments)}, "show its records");
  if (!sample) return sample.error();
  json::object response = probe_response("ok");
  for (const char* key : {"columns", "rows"}) response[key] = list_member(*sample, key);
  return response;
}

}  // namespace sluice::definitions
