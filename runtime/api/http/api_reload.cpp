// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/definitions/errc.hpp"
#include "runtime/definitions/service.hpp"
#include "runtime/pipeline/health/secret_store.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

Result<bool> dry_run_of(const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"dry_run"}));
  SLUICE_TRY(const auto dry_run, bool_field(body, "dry_run"));
  return dry_run.value_or(false);
}

Result<Response> reload_connectors(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"dry_run", "local"}));
  SLUICE_CHECK(bool_field(body, "local"));  // it matters only to a node with peers
  SLUICE_TRY(const auto wants_dry_run, bool_field(body, "dry_run"));
  const bool dry_run = wants_dry_run.value_or(false);
  SLUICE_CHECK(check_started(api));
  const pipeline::ReloadReport report = api.reload(dry_run);
  json::array connectors;
  for (const pipeline::Change& change : report.changes) {
    json::object row;
    row["key"] = change.key;
    row["action"] = pipeline::to_string(change.action);
    row["error"] = change.error.empty() ? json::value(nullptr) : json::value(change.error);
    if (const auto& plugin = change.plugin)
      row["plugin"] = json::object{{"previous_version", plugin->previous_version}, {"version", plugin->version}};
    connectors.push_back(std::move(row));
  }
  json::object out;
  out["dry_run"] = dry_run;
  out["ok"] = std::ranges::all_of(report.changes, [](const pipeline::Change& change) { return change.error.empty(); });
  out["connectors"] = std::move(connectors);
  out["warnings"] = json::array(report.warnings.begin(), report.warnings.end());
  return json_response(out);
}

// False for a disabled connector, and whenever it is in doubt.
bool is_removed_connector(const definitions::Service& service, const std::string& key) {
  const auto loaded = service.loaded();
  if (std::ranges::any_of(loaded->entries, [&](const auto& entry) { return entry.second.running_key == key; })) return false;
  const auto versions = service.versions(key);
  return !versions && versions.error().is(definitions::Errc::kNotFound);
}

Result<Response> purge_connector(Api& api, const Request& request) {
  SLUICE_TRY(const bool dry_run, dry_run_of(request));
  SLUICE_CHECK(check_started(api));
  const std::string& key = request.parameters.at("key");
  auto purged = api.supervisor.purge(key, dry_run);
  if (!purged && !purged.error().is(pipeline::Errc::kConnectorNotFound)) return fail(std::move(purged).error());
  // A disabled connector is purged to read again from the beginning, and needs its refresh token for that.
  const pipeline::SecretStore secrets(api.store, key);
  SLUICE_TRY(const bool has_secrets, secrets.exists());
  const bool erases_secrets = is_removed_connector(api.definition_service, key);
  if (!purged && !(has_secrets && erases_secrets)) return fail(std::move(purged).error());
  if (erases_secrets && !dry_run) SLUICE_CHECK(secrets.erase());
  if (!dry_run && api.on_purged) api.on_purged();
  const auto found = std::move(purged).value_or(std::vector<pipeline::StoredProgress>());
  json::array partitions;
  for (const pipeline::StoredProgress& stored : found) {
    json::object row;
    row["topic"] = client::to_string(stored.topic);
    row["partition"] = stored.partition.value();
    row["committed_next"] = stored.committed_next ? json::value(stored.committed_next->value()) : json::value(nullptr);
    row["source_states"] = stored.source_states;
    partitions.push_back(std::move(row));
  }
  json::object out;
  out["connector"] = key;
  out["done"] = !dry_run;
  out["partitions"] = std::move(partitions);
  out["secret_state"] = "none";
  if (has_secrets) out["secret_state"] = erases_secrets ? "deleted" : "kept";
  return json_response(out);
}

}  // namespace

void add_reload_routes(Router& router, Api& api) {
  const Handler reload = answer_with([&api](const Request& request) { return reload_connectors(api, request); });
  router.add({.method = "POST", .pattern = "/api/v1/reload", .handler = reload, .waits = true});
  const Handler purge = answer_with([&api](const Request& request) { return purge_connector(api, request); });
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/purge", .handler = purge, .waits = true});
}

}  // namespace sluice::http
