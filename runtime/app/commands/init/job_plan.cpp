// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/job_plan.hpp"

#include <algorithm>
#include <random>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/client/topic.hpp"
#include "runtime/app/commands/init/job_files.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/jobs/planner.hpp"
#include "runtime/config/jobs/table_variant.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/urls/url_setting.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

struct JobConnector {
  config::JobMember member{};
  plugin::ConnectorDescriptor descriptor{};
};

const plugin::ConnectorDescriptor* connector_of_type(const plugin::PluginDescription& plugin, const std::string& type) {
  const auto found = std::ranges::find(plugin.connectors, type == "sink", &plugin::ConnectorDescriptor::is_sink);
  return found == plugin.connectors.end() ? nullptr : &*found;
}

Result<JobConnector> make_job_connector(const std::string& plugin, const plugin::ConnectorDescriptor& descriptor,
                                        std::string_view variant) {
  const std::string suffix = descriptor.is_sink ? "_sink" : "_source";
  config::JobMember member{.key = descriptor.id.ends_with(suffix) ? descriptor.id : descriptor.id + suffix,
                           .plugin = plugin,
                           .connector = to_plugin_connector({}, descriptor)};
  SLUICE_TRY(member.declaration, config::read_job_declaration(member.connector, variant));
  member.base = member.declaration.start;
  return JobConnector{.member = std::move(member), .descriptor = descriptor};
}

// Inspects every installed plugin, so it is tried last.
Result<JobConnector> choose_job_variant(plugin::PluginCatalog& catalog, const std::string& name, const std::string& type) {
  std::vector<std::string> installed;
  for (const auto& [file, found] : catalog.list()) {
    const plugin::ConnectorDescriptor* const descriptor = found ? connector_of_type(*found, type) : nullptr;
    if (descriptor == nullptr) continue;
    installed.push_back(file.stem().string());
    const auto declaration = config::read_job_declaration(to_plugin_connector(*found, *descriptor), "");
    if (!declaration) continue;
    if (std::ranges::count(declaration->variants, name) > 0) return make_job_connector(installed.back(), *descriptor, name);
    installed.insert(installed.end(), declaration->variants.begin(), declaration->variants.end());
  }
  const std::string advice =
      installed.empty() ? "add a plugin directory with --plugin-path" : fmt::format("choose one of {}", fmt::join(installed, ", "));
  return fail(Errc::kInvalidArgument, fmt::format("`{}` is not an installed {} plugin; {}", name, type, advice));
}

Result<JobConnector> choose_job_connector(plugin::PluginCatalog& catalog, const std::string& name, const std::string& type) {
  std::string id = catalog.resolve(name) ? name : name + "_" + type;
  if (!catalog.resolve(id)) return choose_job_variant(catalog, name, type);
  if (id.contains('/') || id.ends_with(".so") || id.ends_with(".py")) id = fs::absolute(id).string();
  SLUICE_TRY(const plugin::PluginDescription description, catalog.inspect(id));
  const plugin::ConnectorDescriptor* const descriptor = connector_of_type(description, type);
  return descriptor != nullptr ? make_job_connector(id, *descriptor, "") : choose_job_variant(catalog, name, type);
}

JobFile finish_job_file(const JobConnector& connector, json::object file, const JobEnd& end, std::string_view streams_comment,
                        const JobRequest& request) {
  if (request.edition > 1) file["edition"] = request.edition;
  config::merge_patch(file, end.connector);
  config::merge_patch(file, json::object{{"plugin_config", end.plugin_config}});
  return {.path = fs::path("connectors.d") / (connector.member.key + ".toml"),
          .text = connector_file_text(connector.descriptor, file, streams_comment, request.full)};
}

std::vector<JobFile> as_connector_files(const JobConnector& source, const JobConnector& sink, const config::PlannedJob& planned,
                                        const JobRequest& request) {
  std::string writes = planned.routes_tables ? "This topic holds the source's position. Each table gets its own topic in the same stream."
                                             : "The topic that this source writes.";
  if (source.member.declaration.produces != config::RecordKind::kChanges)
    writes += " By default a topic keeps the newest 10 GiB of each partition.";
  std::string reads = "The records that this sink reads.";
  if (planned.sinks.front().ignores_keys) reads += fmt::format(" It {}.", config::kLogOfRows);
  return {{.path = "sluice.toml", .text = daemon_file_text(request.plugin_path)},
          finish_job_file(source, planned.source, request.source, writes, request),
          finish_job_file(sink, planned.sinks.front().file, request.sink, reads, request)};
}

// Starting values are written for a file in connectors.d, and a job file is one level higher.
void raise_relative_paths(json::value& value) {
  if (value.is_string() && value.get_string().starts_with("../")) value.get_string().erase(0, 3);
  if (!value.is_array()) return;
  for (json::value& item : value.get_array()) raise_relative_paths(item);
}

// Replaces the plugin's own address keys with `url`, in the settings and in the returned schema.
json::value use_example_url(const config::JobMember& member, json::object& settings) {
  json::value schema = config::schema_with_url(member.connector);
  boost::system::error_code missing;
  const json::value* const found = schema.find_pointer("/properties/url/x-sluice-replaces", missing);
  if (found == nullptr || !found->is_array()) return schema;
  const json::array replaced = found->get_array();
  for (const json::value& key : replaced) {
    if (!key.is_string() || key == "password") continue;
    settings.stable_erase(key.get_string());
    schema.at("properties").as_object().stable_erase(key.get_string());
  }
  settings["url"] = member.declaration.url.example;
  return schema;
}

// A job file holds only the starting values that the loader would not derive. `derived` is the plan without starting values.
std::string job_end_section(const JobConnector& connector, const json::object& derived, const JobRequest& request) {
  const config::JobMember& member = connector.member;
  json::object settings = config::object_at(member.declaration.start, "plugin_config");
  for (const auto& setting : config::object_at(derived, "plugin_config")) settings.stable_erase(setting.key());
  // A unique name can turn a default off, as `publication` does for `tables`. The file then spells that default out.
  const json::object defaults = config::default_settings(member.declaration, request.edition, /*is_in_job=*/true, settings);
  for (const auto& setting : config::object_at(defaults, "plugin_config")) {
    if (!member.declaration.unique_names.empty() && settings.contains(setting.key())) settings[setting.key()] = setting.value();
  }
  for (const std::string& name : member.declaration.unique_names) settings[name] = request.unique_name;
  json::object implied =
      config::object_at(config::default_settings(member.declaration, request.edition, /*is_in_job=*/true, settings), "plugin_config");
  for (const auto& setting : implied) {
    if (settings.contains(setting.key()) && settings.at(setting.key()) == setting.value()) settings.stable_erase(setting.key());
  }
  for (auto& setting : settings) raise_relative_paths(setting.value());
  config::merge_patch(implied, config::object_at(derived, "plugin_config"));
  const bool has_url = request.writes_urls && !member.declaration.url.example.empty();
  boost::system::error_code no_schema;
  json::value schema = has_url ? use_example_url(member, settings) : json::parse(member.connector.config_schema_json, no_schema);
  return job_end_text(connector.descriptor, std::move(schema), member.plugin, settings, implied, request.full);
}

// A new file can have the names of its edition's job files. A default for connector files would rename the tables of older ones.
void update_starting_values(config::JobMember& member, std::int64_t edition) {
  json::object& start = member.declaration.start;
  for (const config::JobDefaults& defaults : member.declaration.defaults) {
    const bool is_unconditional = defaults.when.empty() && defaults.unless.empty();
    if (!defaults.is_for_jobs_only || !is_unconditional || defaults.edition < 2 || defaults.edition > edition) continue;
    for (const auto& setting : config::object_at(defaults.file, "plugin_config")) {
      if (config::object_at(start, "plugin_config").contains(setting.key()))
        start["plugin_config"].as_object()[setting.key()] = setting.value();
    }
  }
  member.base = start;
}

}  // namespace

Result<JobPlan> plan_job(plugin::PluginCatalog& catalog, JobRequest request) {
  SLUICE_TRY(const client::TopicName topic, client::parse_topic_name(request.topic));
  SLUICE_TRY(JobConnector source, choose_job_connector(catalog, request.source.plugin, "source"));
  SLUICE_TRY(JobConnector sink, choose_job_connector(catalog, request.sink.plugin, "sink"));
  for (JobConnector* connector : {&source, &sink}) update_starting_values(connector->member, request.edition);
  // Default names come from the connector's key, which is the same in every job.
  if (request.unique_name.empty()) request.unique_name = fmt::format("sluice_{:08x}", std::random_device()());
  config::JobSpec job{
      .source = source.member, .sinks = {sink.member}, .topic = topic, .unique_name = request.unique_name, .edition = request.edition};
  job.source.settings = request.source.plugin_config;  // they decide what the source offers
  if (!request.job_name.empty()) job.source.base = job.sinks.front().base = json::object();
  SLUICE_CHECK(config::choose_table_variant(job, request.edition, request.source.plugin_config));
  SLUICE_TRY(const config::PlannedJob planned, config::plan_connectors(job));

  JobPlan plan{.source_key = source.member.key, .sink_key = sink.member.key};
  plan.note = planned.sinks.front().note;
  if (request.job_name.empty()) {
    plan.files = as_connector_files(source, sink, planned, request);
    plan.directories.emplace_back("connectors.d");
  } else {
    const std::string ends = job_end_section(source, planned.source, request) + job_end_section(sink, planned.sinks.front().file, request);
    plan.files.push_back({request.job_name + ".toml", job_file_text(request.job_name, request.edition, ends, request.plugin_path)});
    plan.directories.emplace_back(".");
  }
  for (const JobConnector* connector : {&source, &sink}) {
    if (!connector->member.declaration.directory.empty()) plan.directories.emplace_back(connector->member.declaration.directory);
  }
  return plan;
}

Result<void> write_job(const JobPlan& plan, const fs::path& root) {
  std::error_code error;
  for (const JobFile& file : plan.files) {
    if (const fs::path path = root / file.path; fs::exists(fs::symlink_status(path, error)))
      return fail(Errc::kInvalidArgument, fmt::format("{} already exists; choose another directory", path.string()));
  }
  for (const fs::path& directory : plan.directories) {
    fs::create_directories(root / directory, error);
    if (error) return fail(errno_error(error.value(), fmt::format("cannot create the directory {}", (root / directory).string())));
  }
  // Not world-readable, because users put passwords in these files.
  for (const JobFile& file : plan.files) SLUICE_CHECK(files::write_atomically(root / file.path, file.text, 0640));
  return {};
}

}  // namespace sluice::app
