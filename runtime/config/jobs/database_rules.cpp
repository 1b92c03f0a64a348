// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/database_rules.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <boost/json.hpp>

#include "runtime/config/tree_json.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

constexpr std::string_view kRowGuardSetting = "keep_existing_rows";

json::object effective_plugin_settings(const JobMember& member, const json::object& planned) {
  json::object settings = object_at(planned, "plugin_config");
  merge_patch(settings, member.settings);
  return settings;
}

}  // namespace

void add_row_guard(const PluginConnector& sink, JobDeclaration& declaration) {
  const auto sets_guard = [](const JobDefaults& defaults) { return object_at(defaults.file, "plugin_config").contains(kRowGuardSetting); };
  if (!declaration.accepts.contains(RecordKind::kChanges) || std::ranges::any_of(declaration.defaults, sets_guard)) return;
  if (object_at(setting_schemas(sink), kRowGuardSetting)["default"] != false) return;
  JobDefaults& guard = declaration.defaults.emplace_back();
  guard.edition = 3;
  guard.file["plugin_config"].emplace_object()[kRowGuardSetting] = true;
}

bool replaces_rows_by_default(const JobMember& sink, const PlannedSink& planned) {
  json::object settings = effective_plugin_settings(sink, planned.file);
  return planned.file.contains("request_snapshots") && !settings.contains(kRowGuardSetting) && settings["apply_truncates"] != false &&
         object_at(setting_schemas(sink.connector), kRowGuardSetting)["default"] == false;
}

void plan_database_source(const JobSpec& job, PlannedJob& plan) {
  json::object settings = effective_plugin_settings(job.source, plan.source);
  const json::object declared = setting_schemas(job.source.connector);
  json::array schemas;
  for (const JobMember& sink : job.sinks) {
    if (const json::value* schema = sink.settings.if_contains("schema"); schema != nullptr && schema->is_string())
      schemas.push_back(*schema);
  }
  json::object derived;
  if (declared.contains("sink_schemas") && settings["skip_foreign_schemas"] == true && !schemas.empty())
    derived["sink_schemas"] = std::move(schemas);
  // A job's source has one `[[streams]]` entry. Before edition 3, a single table keeps that topic.
  const json::array* const tables = settings["tables"].if_array();
  if (job.owns_stream && declared.contains("topic_per_table") && tables != nullptr) {
    if (tables->size() > 1) derived["topic_per_table"] = true;
    // A change would split a table's rows between two topics.
    plan.fixed_settings["topic_per_table"] = tables->size() > 1 || settings["topic_per_table"] == true;
  }
  merge_patch(plan.source, json::object{{"plugin_config", std::move(derived)}});
}

}  // namespace sluice::config
