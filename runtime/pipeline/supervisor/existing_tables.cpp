// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/existing_tables.hpp"

#include <fmt/format.h>

#include "runtime/changes/json_fields.hpp"
#include "runtime/changes/settings.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/supervisor/detached_action.hpp"
#include "runtime/pipeline/topic_set.hpp"
#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::minutes kMatchTimeout{10};

using MatchResponse = plugin::CallResult<boost::json::value>;

MatchResponse ask_about_tables(const std::shared_ptr<plugin::LoadedPlugin>& plugin, const config::ConnectorConfig& connector,
                               const char* action, const boost::json::object& arguments, const TableMatch& match) {
  const ActionResult result = run_detached_in_job(plugin, connector, {action, boost::json::serialize(arguments)},
                                                  {.timeout = kMatchTimeout, .stop = match.stop}, match.is_one_off);
  if (!result) return std::unexpected(to_outcome(result.error()));
  if (!*result) return std::unexpected(result->error());
  return changes::parse_or_null(**result);
}

// The result is null if the sink is no mirror of these tables, or cannot describe them.
MatchResponse columns_at_sink(const config::ConnectorConfig& sink, const std::string& stream, std::span<const boost::json::value> tables,
                              const TableMatch& match) {
  const KnownSink reader = to_known_sink(sink);
  boost::json::array read;
  for (const boost::json::value& table : tables) {
    if (table.is_object() && reader.reads({stream, changes::text_of(table, "topic")}))
      read.emplace_back(table).as_object()["stream"] = stream;
  }
  if (read.empty()) return nullptr;
  const auto plugin = match.load(sink);
  if (!plugin) return std::unexpected(to_outcome(plugin.error()));
  const auto index = (*plugin)->find(/*is_sink=*/true, sink.connector);
  if (!index) return std::unexpected(index.error());
  const plugin::ConnectorDescriptor& descriptor = (*plugin)->description().connectors[*index];
  const char* const action = descriptor.action("load_target") != nullptr ? "load_target" : "compare_describe";
  if (descriptor.action(action) == nullptr || !changes::is_in_mirror_mode(sink.plugin_config_json, descriptor.config_schema_json))
    return nullptr;
  MatchResponse response = ask_about_tables(*plugin, sink, action, {{"step", "columns"}, {"tables", std::move(read)}}, match);
  // A sink with an earlier SDK rejects the step.
  if (!response && response.error().scope == plugin::Scope::kRecord) return nullptr;
  return response;
}

}  // namespace

plugin::CallResult<std::string> match_existing_tables(const config::ConnectorConfig& source, std::span<const config::ConnectorConfig> sinks,
                                                      const TableMatch& match) {
  const auto plugin = match.load(source);
  if (!plugin) return std::unexpected(to_outcome(plugin.error()));
  const MatchResponse wanted = ask_about_tables(*plugin, source, kMatchTablesAction, {}, match);
  if (!wanted) return std::unexpected(wanted.error());
  boost::json::array existing;
  for (const config::ConnectorConfig& sink : sinks) {
    const MatchResponse found = columns_at_sink(sink, source.streams.front().name.stream, changes::items_of(*wanted, "tables"), match);
    if (!found) {
      return std::unexpected(refused(match.is_one_off ? found.error().outcome_class : plugin::OutcomeClass::kTransient, found.error().code,
                                     fmt::format("cannot look for existing tables of {}: {}", sink.key, found.error().text),
                                     found.error().hint));
    }
    for (const boost::json::value& table : changes::items_of(*found, "tables")) {
      if (!changes::items_of(table, "columns").empty()) existing.push_back(table);
    }
  }
  if (existing.empty()) return source.plugin_config_json;
  const MatchResponse matched = ask_about_tables(*plugin, source, kMatchTablesAction, {{"existing", std::move(existing)}}, match);
  if (!matched) return std::unexpected(matched.error());
  boost::json::value settings = changes::parse_or_null(source.plugin_config_json);
  const boost::json::object* const changed = changes::field_of(*matched, "settings").if_object();
  if (changed == nullptr || !settings.is_object()) return source.plugin_config_json;
  for (const auto& [name, value] : *changed) settings.get_object()[name] = value;
  return boost::json::serialize(settings);
}

}  // namespace sluice::pipeline
