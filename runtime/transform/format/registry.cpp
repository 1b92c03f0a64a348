// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/registry.hpp"

#include <curl/curl.h>
#include <fmt/format.h>

#include <utility>

#include "runtime/transform/json.hpp"

namespace sluice::format {
namespace {

constexpr std::size_t kReferencesMax = 100;
constexpr std::int64_t kSchemaNotFound = 40403;

struct RegistryResponse {
  long status = 0;
  std::string body{};
};

std::size_t append_response(char* data, std::size_t /*one*/, std::size_t size, void* target) {
  std::string& body = *static_cast<std::string*>(target);
  if (body.size() + size > kSchemaBytesMax) return 0;
  body.append(data, size);
  return size;
}

RegistryResponse call_registry(const RegistrySettings& settings, const std::string& path, const std::string& body) {
  static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
      curl_slist_append(nullptr, "Content-Type: application/vnd.schemaregistry.v1+json"), curl_slist_free_all);
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl(kInitialized == CURLE_OK ? curl_easy_init() : nullptr, curl_easy_cleanup);
  if (!curl) throw RegistryError("cannot initialize libcurl");
  const auto set = [&](CURLoption option, auto value) { curl_easy_setopt(curl.get(), option, value); };
  RegistryResponse response;
  set(CURLOPT_URL, (settings.url + path).c_str());
  set(CURLOPT_PATH_AS_IS, 1L);
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(settings.timeout.count()));
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_WRITEFUNCTION, append_response);
  set(CURLOPT_WRITEDATA, &response.body);
  if (!body.empty()) set(CURLOPT_POSTFIELDS, body.c_str());
  if (!settings.ca_file.empty()) {
    set(CURLOPT_CAINFO, settings.ca_file.c_str());
    set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));  // its default keeps the system's CAs trusted
  }
  if (!settings.token.empty()) {
    set(CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    set(CURLOPT_XOAUTH2_BEARER, settings.token.c_str());
  } else if (!settings.username.empty()) {
    set(CURLOPT_USERNAME, settings.username.c_str());
    set(CURLOPT_PASSWORD, settings.password.c_str());
  }
  if (const CURLcode code = curl_easy_perform(curl.get()); code != CURLE_OK) {
    throw RegistryError(fmt::format("the request for {} failed: {}", path,
                                    code == CURLE_WRITE_ERROR ? "the response is larger than 16 MiB" : curl_easy_strerror(code)));
  }
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &response.status);
  return response;
}

std::string subject_path(std::string_view subject) {
  const std::unique_ptr<char, decltype(&curl_free)> escaped(curl_easy_escape(nullptr, std::string(subject).c_str(), 0), curl_free);
  if (!escaped) throw RegistryError("the subject is too long");
  return fmt::format("/subjects/{}", escaped.get());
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
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  return (url.starts_with("http://") || url.starts_with("https://")) && url.find_first_of("?#") == std::string::npos &&
         curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) == CURLUE_OK;
}

Value Registry::request(const std::string& path, const std::string& body, Arena& arena) const {
  const RegistryResponse response = call_registry(settings_, path, body);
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
