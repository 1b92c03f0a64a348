// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/registry.hpp"

#include <fmt/format.h>

#include <sluice/base64.hpp>
#include <sluice/http/url.hpp>
#include <sluice/http_client.hpp>
#include <utility>

#include "runtime/transform/json.hpp"

namespace sluice::format {
namespace {

constexpr std::size_t kReferencesMax = 100;
constexpr std::int64_t kSchemaNotFound = 40403;

HttpResult call_registry(const RegistrySettings& settings, const std::string& path, const std::string& body, std::stop_token stop) {
  const std::string url = settings.url + path;
  const std::string authorization =
      settings.token.empty() ? "Basic " + base64_encode(settings.username + ':' + settings.password) : "Bearer " + settings.token;
  std::vector<HttpHeader> headers{{"Content-Type", "application/vnd.schemaregistry.v1+json"}};
  if (!settings.token.empty() || !settings.username.empty()) headers.push_back({"Authorization", authorization});
  HttpResult result = http_perform_once(
      {.connect_timeout = settings.timeout,
       .total_timeout = settings.timeout,
       .max_body = Size{kSchemaBytesMax},
       .ca_file = settings.ca_file,
       .proxy_from_environment = true},
      {.method = body.empty() ? "GET" : "POST", .url = url, .headers = headers, .body = body, .literal_path = true}, std::move(stop));
  if (result.end == HttpEnd::kAnswered && !result.body_cut) return result;
  throw RegistryError(
      fmt::format("the request for {} failed: {}", path, result.body_cut ? "the response is larger than 16 MiB" : result.summary));
}

std::string subject_path(std::string_view subject) {
  return "/subjects/" + url_encode(subject);
}

std::string version_path(std::string_view subject, std::int64_t version) {
  return fmt::format("{}/versions/{}", subject_path(subject), version > 0 ? std::to_string(version) : "latest");
}

std::uint32_t id_in(const Value& response) {
  const std::int64_t id = member(response, "id").to_int64().value_or(-1);
  if (!std::in_range<std::uint32_t>(id)) throw RegistryError("the response has no schema id");
  return static_cast<std::uint32_t>(id);
}

}  // namespace

bool is_registry_url(const std::string& url) {
  return (url.starts_with("http://") || url.starts_with("https://")) && url.find_first_of("?#") == std::string::npos &&
         parse_url(url).problem.empty();
}

Value Registry::request(const std::string& path, const std::string& body, Arena& arena) const {
  const HttpResult response = call_registry(settings_, path, body, stop_.get_token());
  const Value json = transform::parse_json(arena.copy(response.body), arena).value_or(Value());
  if (response.status / 100 == 2 && json.is(Kind::kObject)) return json;
  // A bare 404 may come from a proxy or a wrong base path, so it says nothing about the id.
  if (response.status == 404 && member(json, "error_code").to_int64() == kSchemaNotFound && path.starts_with("/schemas/"))
    throw FormatError("the registry has no schema with this id");
  throw RegistryError(fmt::format("{} returned HTTP {}: {:.300}", path, response.status,
                                  json.is(Kind::kObject) ? member(json, "message").text() : "the response is not JSON"));
}

void Registry::collect(const std::string& name, const std::string& path, std::set<std::string>& seen, SchemaTexts& texts) const {
  if (!seen.insert(name).second) return;
  if (seen.size() > kReferencesMax + 1) throw RegistryError("a schema has more than 100 references");
  Arena arena;
  const Value response = request(path, {}, arena);
  if (!member(response, "schema").is(Kind::kString)) throw RegistryError(fmt::format("the response for {} has no schema", path));
  std::string_view type = member(response, "schemaType").text();
  if (type.empty()) type = "AVRO";
  if (type != settings_.schema_type)
    throw FormatError(fmt::format("its type in the registry is {:.20}, not {}", type, settings_.schema_type));
  for (const Value& reference : member(response, "references").items()) {
    collect(std::string(member(reference, "name").text()),
            version_path(member(reference, "subject").text(), member(reference, "version").to_int64().value_or(0)), seen, texts);
  }
  texts.push_back({name, std::string(member(response, "schema").text())});
}

SchemaTexts Registry::schema(std::uint32_t id) const {
  std::set<std::string> seen;
  SchemaTexts texts;
  collect(fmt::format("schema-{}", id), fmt::format("/schemas/ids/{}", id), seen, texts);
  return texts;
}

std::uint32_t Registry::id_of_version(std::string_view subject, std::int64_t version) const {
  Arena arena;
  return id_in(request(version_path(subject, version), {}, arena));
}

std::uint32_t Registry::id_of_schema(std::string_view subject, std::string_view text, bool register_it) const {
  Arena arena;
  Value body = Value::object();
  body.append(arena, "schema", Value::string(text));
  if (settings_.schema_type != "AVRO") body.append(arena, "schemaType", Value::string(settings_.schema_type));
  return id_in(request(subject_path(subject) + (register_it ? "/versions" : ""), to_json(body), arena));
}

}  // namespace sluice::format
