// SPDX-License-Identifier: Apache-2.0
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/api_parameters.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/definitions/provider.hpp"

namespace sluice::http {
namespace json = boost::json;
namespace {

constexpr std::uint64_t kVersionMax = std::numeric_limits<std::int64_t>::max();
constexpr std::uint64_t kDefinitionBodyBytesMax = 256U << 10;

json::value null_if_zero(std::uint64_t number) {
  return number == 0 ? json::value() : json::value(number);
}

json::object entry_json(const std::string& key, const definitions::Entry& entry) {
  return {{"key", key},
          {"managed_by", definitions::to_string(entry.managed_by)},
          {"file", entry.file.empty() ? json::value() : json::value(entry.file)},
          {"version", null_if_zero(entry.version)},
          {"updated_at", entry.version == 0 ? json::value() : json::value(format_rfc3339(entry.stored_at))}};
}

Result<Response> applied_response(const Result<definitions::Applied>& applied, const definitions::WriteOptions& write) {
  if (!applied) return fail(applied.error());
  json::array changes;
  for (const auto& change : applied->changes)
    changes.push_back(json::object{{"path", change.path}, {"before", change.before}, {"after", change.after}});
  const json::object out{{"key", applied->key},         {"action", applied->action}, {"dry_run", write.dry_run},
                         {"version", applied->version}, {"changes", changes},        {"warnings", json::value_from(applied->warnings)}};
  return json_response(out, write.create_only && !write.dry_run ? 201 : 200);
}

Result<definitions::WriteOptions> write_options(const json::object& body) {
  SLUICE_TRY(const auto dry_run, bool_field(body, "dry_run"));
  SLUICE_TRY(const auto expected, number_field(body, "expected_version", 0, kVersionMax));
  return definitions::WriteOptions{.dry_run = dry_run.value_or(false), .expected_version = expected};
}

Result<Response> list_definitions(Api& api, const Request& /*request*/) {
  const auto loaded = api.definition_service.loaded();
  const config::AllowList& allowed = loaded->daemon.definitions.allowed;
  json::array rows;
  for (const auto& [key, entry] : loaded->entries) rows.push_back(entry_json(key, entry));
  json::array paths;
  for (const auto& directory : allowed.directories) paths.emplace_back(directory.string());
  json::object out{
      {"definitions", rows}, {"allowed_paths", paths}, {"allowed_env", json::value_from(allowed.variables)}, {"provider", nullptr}};
  out["allowed_commands"] = json::value_from(allowed.commands);
  if (api.provider != nullptr) {
    const auto status = api.provider->status();
    out["provider"] =
        json::object{{"last_success_at", status.last_success_at ? json::value(format_rfc3339(*status.last_success_at)) : json::value()},
                     {"errors", json::value_from(status.errors)}};
  }
  return json_response(out);
}

Result<Response> show_definition(Api& api, const Request& request) {
  const std::string& key = request.parameters.at("key");
  SLUICE_TRY(const auto version, number_parameter(request, "version", kVersionMax));
  SLUICE_TRY(const auto shown, api.definition_service.show(key, version));
  json::object out = entry_json(key, shown.entry);
  out["definition"] = shown.definition;
  out["toml"] = definitions::to_toml(shown.definition);
  out["file_changed"] = shown.file_changed;
  out["config_rejected"] = shown.entry.rejected.empty() ? json::value() : json::value(shown.entry.rejected);
  return json_response(out);
}

Result<Response> list_versions(Api& api, const Request& request) {
  const std::string& key = request.parameters.at("key");
  SLUICE_TRY(const auto versions, api.definition_service.versions(key));
  json::array rows;
  for (const definitions::Version& version : versions) {
    rows.push_back(json::object{{"version", version.number},
                                {"updated_at", format_rfc3339(version.stored_at)},
                                {"active", rows.empty()},
                                {"rollback_of", null_if_zero(version.rollback_of)}});
  }
  return json_response(json::object{{"key", key}, {"versions", rows}});
}

Result<Response> create_definition(Api& api, const Request& request) {
  SLUICE_TRY(auto body, body_object(request, {"definition", "dry_run"}));
  SLUICE_TRY(auto write, write_options(body));
  SLUICE_TRY(auto document, definitions::require_document(body["definition"]));
  write.create_only = true;
  return applied_response(api.definition_service.apply(std::move(document), write), write);
}

Result<Response> put_definition(Api& api, const Request& request) {
  SLUICE_TRY(auto body, body_object(request, {"definition", "dry_run", "expected_version"}));
  SLUICE_TRY(const auto write, write_options(body));
  SLUICE_TRY(auto document, definitions::require_document(body["definition"]));
  if (document.text("key") != request.parameters.at("key"))
    return fail(Errc::kBadRequest, "the definition's `key` must equal the key in the URL");
  return applied_response(api.definition_service.apply(std::move(document), write), write);
}

Result<Response> delete_definition(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"dry_run", "expected_version"}));
  SLUICE_TRY(const auto write, write_options(body));
  return applied_response(api.definition_service.remove(request.parameters.at("key"), write), write);
}

Result<Response> roll_back_definition(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"version", "dry_run", "expected_version"}));
  SLUICE_TRY(const auto write, write_options(body));
  SLUICE_TRY(const auto version, number_field(body, "version", 1, kVersionMax));
  return applied_response(api.definition_service.rollback(request.parameters.at("key"), version, write), write);
}

Result<Response> validate_definition(Api& api, const Request& request) {
  SLUICE_TRY(auto body, body_object(request, {"definition"}));
  const json::value& input = body["definition"];
  if (!input.is_object() && !input.is_string()) return fail(Errc::kBadRequest, "'definition' must be a JSON object or a string of TOML");
  const auto document = definitions::parse_document(input);
  SLUICE_TRY(const auto findings, document ? api.definition_service.validate(*document) : std::vector{document.error()});
  json::array rows;
  for (const config::Finding& finding : findings) {
    rows.push_back(json::object{{"severity", finding.severity == config::Severity::kError ? "error" : "warning"},
                                {"message", finding.message},
                                {"line", null_if_zero(finding.origin.line)},
                                {"column", null_if_zero(finding.origin.column)}});
  }
  const std::string key = document ? document->text("key") : "";
  return json_response(
      json::object{{"valid", !config::has_errors(findings)}, {"key", key.empty() ? json::value() : json::value(key)}, {"findings", rows}});
}

}  // namespace

void add_definition_routes(Router& router, Api& api) {
  const auto add = [&](const std::string& method, const char* pattern, ApiHandler handle) {
    router.add({.method = method,
                .pattern = pattern,
                .handler = once_started(api, handle),
                .body_bytes_max = kDefinitionBodyBytesMax,
                .waits = method != "GET"});
  };
  add("GET", "/api/v1/definitions", list_definitions);
  add("POST", "/api/v1/definitions", create_definition);
  add("GET", "/api/v1/definitions/{key}", show_definition);
  add("PUT", "/api/v1/definitions/{key}", put_definition);
  add("DELETE", "/api/v1/definitions/{key}", delete_definition);
  add("GET", "/api/v1/definitions/{key}/versions", list_versions);
  add("GET", "/api/v1/definitions/{key}/versions/{version}", show_definition);
  add("POST", "/api/v1/definitions/{key}/rollback", roll_back_definition);
  add("POST", "/api/v1/validate", validate_definition);
}

}  // namespace sluice::http
