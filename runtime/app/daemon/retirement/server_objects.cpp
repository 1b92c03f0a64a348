// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/retirement/server_objects.hpp"

#include <algorithm>
#include <system_error>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/base64.hpp>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/secret_masker.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"
#include "runtime/pipeline/supervisor/connector_plugin.hpp"
#include "runtime/pipeline/supervisor/detached_action.hpp"
#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::app {
namespace {

constexpr const char* kRetireAction = "retire";
constexpr std::chrono::seconds kRetireActionTimeout{20};

std::filesystem::path source_settings_file(const std::filesystem::path& data_dir, const std::string& key) {
  return data_dir / "jobs" / (key + ".source");
}

// The plugin's description tells without the job's settings.
bool lacks_retire_action(plugin::PluginCatalog& plugins, const std::string& name) {
  const auto description = plugins.inspect(name);
  return description && std::ranges::none_of(description->connectors, [](const plugin::ConnectorDescriptor& connector) {
           return connector.action(kRetireAction) != nullptr;
         });
}

}  // namespace

void ServerObjects::remember(const config::ConnectorConfig& connector) {
  const config::LoadedForms& loaded = connector.loaded;
  if (connector.type != config::ConnectorType::kSource) return;
  if (const auto known = sources_.find(connector.key); known != sources_.end() && known->second == connector) return;
  const std::filesystem::path data_dir = loaded.job_data_dir.empty() ? daemon_.data_dir : std::filesystem::path(loaded.job_data_dir);
  const auto job = config::recorded_job(data_dir, loaded.job);
  const auto holds = [&](const config::RecordedJob::End& end) { return end.key == connector.key && end.holds_server_objects; };
  if (!job || std::ranges::none_of(job->ends, holds)) return;
  sources_.insert_or_assign(connector.key, connector);

  const std::filesystem::path file = source_settings_file(data_dir, connector.key);
  const std::string text = boost::json::serialize(boost::json::object{{"file", connector.origin.file}, {"document", loaded.expansion}});
  if (SecretMasker(connector.secrets).mask_message(loaded.expansion, /*was_cut=*/false) != loaded.expansion) {
    std::error_code ignored;
    std::filesystem::remove(file, ignored);
  } else if (files::read(file).value_or("") != text) {
    if (const auto written = files::write_atomically(file, text, 0600); !written)
      logging::Logger(connector.key).warn("`sluice retire` may not reach this source's server: {}", written.error().message());
  }
}

std::optional<std::string> ServerObjects::job_of(const std::string& key) const {
  const auto found = sources_.find(key);
  return found == sources_.end() ? std::nullopt : std::optional(found->second.loaded.job);
}

void ServerObjects::forget(const config::RecordedJob& job) {
  for (const config::RecordedJob::End& end : job.ends) {
    sources_.erase(end.key);
    std::error_code ignored;
    std::filesystem::remove(source_settings_file(job.data_dir, end.key), ignored);
  }
}

Result<config::ConnectorConfig> ServerObjects::recall(const config::RecordedJob& job, const std::string& key) const {
  if (const auto known = sources_.find(key); known != sources_.end()) return known->second;
  boost::system::error_code ignored;
  const boost::json::value stored = boost::json::parse(files::read(source_settings_file(job.data_dir, key)).value_or(""), ignored);
  const auto text_at = [&](std::string_view name) {
    const boost::json::value& value = value_field(stored, name);
    return value.is_string() ? std::string(value.get_string()) : std::string();
  };
  const boost::json::value document = boost::json::parse(text_at("document"), ignored);
  if (!document.is_object())
    return fail(Errc::kNotFound, "the daemon has restarted since the job was removed, and it stores no address that contains a secret");
  config::Origin origin;
  origin.file = text_at("file");
  config::ConnectorReading reading =
      config::read_connector_tree(config::json_to_tree(document, config::Tree(false, origin)), daemon_, schemas_of(plugins_));
  if (!reading.config) return fail(config::Errc::kInvalid, config::joined(reading.findings));
  logging::add_secrets(reading.config->secrets);
  return *std::move(reading.config);
}

Result<std::vector<ServerObject>> ServerObjects::retire(const config::RecordedJob& job, const config::RecordedJob::End& source,
                                                        const store::Store& store, bool dry_run, const std::stop_token& stop) const {
  if (lacks_retire_action(*plugins_, source.plugin))
    return std::vector<ServerObject>{{source.key, source.server_names, source.plugin + " cannot remove it"}};
  SLUICE_TRY(const config::ConnectorConfig settings, recall(job, source.key));
  SLUICE_TRY(const auto loaded, pipeline::ConnectorPlugin(*plugins_, settings).load());
  SLUICE_TRY(const auto states, pipeline::newest_source_states(store, settings));
  const auto whole = states.newest.find("");
  const boost::json::object arguments{{"dry_run", dry_run},
                                      {"source_state", whole == states.newest.end() ? "" : base64_encode(as_text(whole->second.bytes))}};
  SLUICE_TRY(const auto result, pipeline::run_detached(loaded, settings, {kRetireAction, boost::json::serialize(arguments)},
                                                       {.timeout = kRetireActionTimeout, .stop = stop}));
  if (!result) return fail(Errc::kInvalidArgument, result.error().text);
  boost::system::error_code ignored;
  const boost::json::value response = boost::json::parse(*result, ignored);
  std::vector<ServerObject> objects;
  for (const boost::json::value& object : array_field(response, "objects")) {
    const ServerObject found{source.key, text_field(object, "name"),
                             value_field(object, "kept").is_string() ? text_field(object, "kept") : ""};
    // The job must stay listed while the object exists, and its state is the only proof that the object is the job's.
    if (!found.kept_because.empty()) return fail(Errc::kInvalidArgument, fmt::format("{} stays: {}", found.name, found.kept_because));
    objects.push_back(found);
  }
  return objects;
}

}  // namespace sluice::app
