// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/draft.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/base/files.hpp"
#include "runtime/config/keys/foreign_api_schema.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/modules/connect/rest/submitted.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

// A definition is shown with everything under this name masked.
constexpr std::string_view kDeferredSecrets = "secret";

json::object deferred_properties_json(const Properties& values) {
  json::object out;
  for (const auto& [key, value] : values) (is_secret_config_key(key) ? subtable(out, kDeferredSecrets) : out)[key] = value;
  return out;
}

std::expected<Properties, std::string> deferred_properties(const json::object& table, std::string_view name) {
  json::object values = config::object_at(table, name);
  const json::object secrets = config::object_at(values, kDeferredSecrets);
  values.erase(kDeferredSecrets);
  config::merge_patch(values, secrets);
  json::object wrapped;
  wrapped["config"] = std::move(values);
  return properties_from_json(wrapped);
}

json::object deferred_definition(Properties config, const Translation& translation) {
  config.insert(translation.implied.begin(), translation.implied.end());
  json::object out;
  for (const char* key : {"key", "type", "plugin"}) out[key] = translation.definition.at(key);
  out[config::kDeferredTable] =
      json::object{{"config", deferred_properties_json(config)}, {"worker", deferred_properties_json(translation.used_worker)}};
  return out;
}

// Release 0.5 began to choose a transform's defaults by Debezium's version. An earlier definition leaves them to the transform.
bool predates_chosen_defaults(const json::object& stored) {
  json::object definition = stored;
  if (const auto own = deferred_properties(config::object_at(stored, config::kDeferredTable), "config"); own && !own->empty()) {
    Translation translation = translate(*own, {}, {}, Purpose::kKeep);
    definition = std::move(translation.accepted() ? translation.definition : translation.incomplete);
  }
  const json::array* const steps = definition["transforms"].if_array();
  return steps != nullptr &&
         std::ranges::any_of(*steps, [](const json::value& step) { return step.is_object() && lacks_delete_mode(step.get_object()); });
}

void refuse_translation(Translation& translation, const std::string& key, std::string reason) {
  translation.definition.clear();
  std::erase_if(translation.keys, [&](const KeyResult& result) { return result.key == key; });
  translation.keys.push_back({key, Use::kRefused, std::move(reason)});
}

}  // namespace

Draft draft_definition(const Properties& config, const DraftOptions& options) {
  const config::Environment environment = config::process_environment();
  config::ReferenceReader references{environment, options.allowed};
  const Purpose purpose = predates_chosen_defaults(options.replaced) ? Purpose::kKeep : Purpose::kStore;
  Draft draft{.translation = translate(config, options.worker, std::ref(references), purpose)};
  draft.lacks_access = references.has_failed;
  Translation& translation = draft.translation;
  // The REST API derives the key from the name as it was submitted.
  if (translation.accepted() && translation.key != connector_key(config.at("name")))
    refuse_translation(translation, "name", "a name cannot begin or end with white space");
  if (!translation.accepted()) return draft;
  json::object values = translation.is_deferred ? deferred_definition(config, translation) : translation.definition;
  // A connector with local files cannot move, and Connect has no key that names a node.
  if (options.daemon.cluster && values.at("plugin").get_string().starts_with("file_"))
    values["node"] = options.node.empty() ? options.daemon.cluster->node : options.node;
  if (auto document = definitions::parse_document(values)) {
    draft.document = *std::move(document);
  } else {
    refuse_translation(translation, "config", document.error().message);
  }
  return draft;
}

Result<Properties> configured_worker(const config::DaemonConfig& daemon) {
  Properties worker = worker_from_variables(config::process_environment());
  const std::string name = config::connect_worker_file(daemon);
  if (name.empty()) return worker;
  const auto text = files::read(daemon.file.parent_path() / name, kConfigBytesMax);
  const auto file = text ? read_worker(*text) : std::unexpected(text.error().message());
  if (!file) return fail(config::Errc::kInvalid, fmt::format("[connect_api]: the worker's properties {}: {}", name, file.error()));
  worker.insert(file->begin(), file->end());
  return worker;
}

std::expected<json::object, std::string> translate_deferred(const json::value& table, config::ReferenceReader& references) {
  if (!table.is_object()) return std::unexpected("it must be a table with `config` and `worker`");
  const auto own = deferred_properties(table.get_object(), "config");
  const auto worker = deferred_properties(table.get_object(), "worker");
  if (!own || !worker) return std::unexpected(own ? worker.error() : own.error());
  const Translation translation = translate(*own, *worker, std::ref(references), Purpose::kRun);
  if (!translation.accepted()) return std::unexpected(translation.refusals());
  auto document = definitions::parse_document(translation.definition);
  if (!document) return std::unexpected(document.error().message);
  return std::move(document->values);
}

}  // namespace sluice::connect
