// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/job_draft.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/config/jobs/expansion.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/restrictions/restrictions.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/definitions/errc.hpp"
#include "runtime/definitions/masking.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

Result<config::JobFile> read_restricted_job(const config::Tree& tree) {
  std::vector<config::Finding> findings;
  if (const config::Tree* daemon = tree.find("daemon"))
    findings.push_back(config::error_at(daemon->origin, "[daemon] applies only to `sluice run FILE`; move these settings to sluice.toml"));
  if (tree.find("name") == nullptr) findings.push_back(config::error_at(tree.origin, "the job needs a `name`, such as name = \"orders\""));
  auto job = config::read_job_file(tree, findings);
  if (job) {
    for (const config::JobFile::End& end : job->ends) config::restrict_plugin_choice(end.table, findings);
  }
  if (!job || config::has_errors(findings)) return fail(config::Errc::kInvalid, config::joined(findings));
  return *std::move(job);
}

// Masks the keys that an end has in the job file. Its connector tells which of them are the plugin's.
void mask_job_end(json::object& written, const Document& connector, const config::SchemaSource& schemas) {
  const auto masked_member = [&](std::string_view key, const json::value& value) {
    Document one{.values = connector.values};
    one.values[key] = value;
    return json::value(mask_secrets(one, schemas).at(key));
  };
  const json::object settings = config::object_at(connector.values, "plugin_config");
  const json::value as_settings = masked_member("plugin_config", written);
  for (auto& member : written) {
    json::value& value = member.value();
    if (member.key() == "connector" && value.is_object()) {
      for (auto& inner : value.get_object()) inner.value() = masked_member(inner.key(), inner.value());
    } else if (settings.contains(member.key())) {
      value = as_settings.at(member.key());
    } else if (!value.is_bool()) {  // `verify = false` has no counterpart in a connector
      value = masked_member(member.key(), value);
    }
  }
}

std::string masked_job_toml(json::object file, const JobDraft& job, const config::SchemaSource& schemas) {
  for (const JobDraft::End& end : job.ends) {
    const std::string group = end.document.text("type") + "s";
    const bool is_named = config::object_at(file, group).contains(end.name);
    mask_job_end((is_named ? file.at(group).at(end.name) : file.at(end.name)).as_object(), end.document, schemas);
  }
  if (json::value* steps = file.if_contains("transforms")) {
    Document only_steps;
    only_steps.values["transforms"] = *steps;
    *steps = mask_secrets(only_steps, schemas).at("transforms");
  }
  return to_toml(file);
}

Result<config::JobDeclaration> declaration_of_end(const Document& connector, const config::SchemaSource& schemas) {
  const auto type = connector.text("type") == "sink" ? config::ConnectorType::kSink : config::ConnectorType::kSource;
  const config::Tree tree = connector.tree();
  std::vector<config::Finding> findings;
  config::restrict_plugin_choice(tree, findings);  // the end's `connector` table can name another plugin
  if (config::has_errors(findings)) return fail(config::Errc::kInvalid, config::joined(findings));
  const config::WantedPlugin wanted(connector.text("plugin"), connector.text("plugin_version"));
  const auto plugin =
      config::choose_connector(config::ask_plugins({wanted}, schemas), wanted, type, connector.text("connector"), tree, findings);
  if (!plugin) return fail(config::Errc::kInvalid, config::joined(findings));
  return config::declaration_for_settings(*plugin, config::object_at(connector.values, "plugin_config"));
}

}  // namespace

Result<JobDraft> draft_job(const Service& service, const json::value& input) {
  SLUICE_TRY(const Document file, require_document(input, "job"));
  SLUICE_TRY(const config::JobFile job, read_restricted_job(file.tree()));
  const auto loaded = service.loaded();
  std::vector<config::Finding> findings;
  const auto plugins = config::ask_plugins(config::plugins_of(job, loaded->daemon), service.schemas());
  const auto expanded = config::expand_job(job, loaded->daemon, plugins, findings);
  if (!expanded) return fail(config::Errc::kInvalid, config::joined(findings));
  JobDraft draft{.name = job.name};
  for (std::size_t i = 0; i < job.ends.size(); ++i) {
    SLUICE_TRY(Document connector, require_document(config::tree_to_json(expanded->connectors[i]), job.ends[i].name));
    connector.positions.origin.job_table = expanded->connectors[i].origin.job_table;
    SLUICE_TRY(auto declaration, declaration_of_end(connector, service.schemas()));
    draft.ends.push_back({job.ends[i].name, std::move(connector), std::move(declaration)});
  }
  draft.masked_toml = masked_job_toml(file.values, draft, service.schemas());
  return draft;
}

Result<void> require_unused_name(const JobDraft& job, const Loaded& loaded, const store::Store& store) {
  const auto taken = [&](const std::string& why) {
    return fail(Errc::kExists, fmt::format("the name '{}' is in use: {}; choose another name", job.name, why));
  };
  for (const JobDraft::End& end : job.ends) {
    if (const std::string key = end.document.text("key"); loaded.entries.contains(key))
      return taken(fmt::format("connector '{}' exists", key));
  }
  boost::system::error_code absent;
  const json::value source = job.ends.front().document.values;
  const json::value* const stream = source.find_pointer("/streams/0/stream", absent);
  const auto is_in_stream = [&](const auto& topic) { return stream != nullptr && *stream == json::string_view(topic.name.stream); };
  for (const auto& [key, entry] : loaded.entries) {
    if (std::ranges::any_of(entry.streams, is_in_stream)) return taken(fmt::format("connector '{}' uses its stream", key));
  }
  SLUICE_TRY(const auto topics, store.topics.list_topics());
  if (const auto topic = std::ranges::find_if(topics, is_in_stream); topic != topics.end())
    return taken(fmt::format("topic {} exists", client::to_string(topic->name)));
  return {};
}

}  // namespace sluice::definitions
