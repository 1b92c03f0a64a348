// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/registry.hpp"

#include <fmt/format.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include <sluice/base64.hpp>
#include <sluice/http/url.hpp>

#include "codec/value/json.hpp"
#include "runtime/modules/formats/builtin_registry.hpp"

namespace sluice::format {
namespace {

constexpr std::size_t kReferencesMax = 100;
constexpr std::int64_t kSubjectNotFound = 40401;
constexpr std::int64_t kVersionNotFound = 40402;
constexpr std::int64_t kSchemaNotFound = 40403;
constexpr std::chrono::seconds kReplicaLagMax{2};
constexpr std::chrono::milliseconds kFirstLagPause{100};
// For this long, another batch with the same unknown id asks once and does not wait.
constexpr std::chrono::minutes kMissMemory{1};
constexpr std::size_t kMissesMax = 10'000;

HttpResult call_own_registry(const std::string& path, const std::string& body, const std::stop_token& stop) {
  HttpResult result;
  if (stop.stop_requested()) {
    result.summary = "it was cancelled";
  } else if (auto response = call_builtin_registry(path, body)) {
    result.end = HttpEnd::kAnswered;
    result.status = response->status;
    result.body = std::move(response->body);
  } else {
    result.summary = "the built-in registry exists only in a daemon that has `registry_api.address`";
  }
  return result;
}

HttpResult call_registry(const RegistrySettings& settings, const std::string& path, const std::string& body, std::stop_token stop) {
  if (settings.url == kBuiltinRegistry) return call_own_registry(path, body, stop);
  const std::string url = settings.url + path;
  const std::string authorization =
      settings.token.empty() ? "Basic " + base64_encode(settings.username + ':' + settings.password) : "Bearer " + settings.token;
  std::vector<HttpHeader> headers{{"Content-Type", "application/vnd.schemaregistry.v1+json"}};
  if (!settings.token.empty() || !settings.username.empty()) headers.push_back({"Authorization", authorization});
  const HttpRequest request{.method = body.empty() ? "GET" : "POST", .url = url, .headers = headers, .body = body, .literal_path = true};
  HttpResult result = http_perform_once(settings.http, request, stop);
  if (result.fault != HttpFault::kUntrustedServer || !settings.http.ca_file.empty()) return result;
  // The URL may lead to this daemon, which trusts its own certificate.
  HttpOptions own = settings.http;
  own.ca_file = builtin_registry_certificate();
  return own.ca_file.empty() ? result : http_perform_once(own, request, std::move(stop));
}

// A bare 404 may come from a proxy or a wrong base path, so it says nothing about the id or subject.
bool states_a_miss(std::string_view path, int status, const Value& response) {
  const std::int64_t code = status == 404 ? member(response, "error_code").to_int64().value_or(0) : 0;
  return code == kSchemaNotFound || (path.starts_with("/subjects/") && (code == kSubjectNotFound || code == kVersionNotFound));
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

void Registry::start_batch() {
  ++batch_;
  outage_.reset();
  lag_deadline_.reset();
}

Value Registry::request(const std::string& path, const std::string& body, Arena& arena) {
  if (outage_) throw RegistryError(*outage_);
  const HttpResult response = call_registry(settings_, path, body, stop_.get_token());
  if (response.end != HttpEnd::kAnswered || response.body_cut) {
    outage_ =
        fmt::format("the request for {} failed: {}", path, response.body_cut ? "the response is larger than 16 MiB" : response.summary);
    throw RegistryError(*outage_);
  }
  const Value json = transform::parse_json(arena.copy(response.body), arena).value_or(Value());
  if (response.status / 100 == 2 && json.is(Kind::kObject)) return json;
  const std::string message = fmt::format("{} returned HTTP {}: {:.300}", path, response.status,
                                          json.is(Kind::kObject) ? member(json, "message").text() : "the response is not JSON");
  if (states_a_miss(path, response.status, json))
    throw RegistryMiss(path.starts_with("/schemas/") ? "the registry has no schema with this id" : message);
  outage_ = message;
  throw RegistryError(message);
}

void Registry::sleep_until(Time time) const {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_until(lock, stop_.get_token(), time, [] { return false; });
}

Value Registry::look_up(const std::string& path, Arena& arena) {
  const auto known = misses_.find(path);
  if (known != misses_.end() && known->second.batch == batch_) throw RegistryMiss(known->second.message);
  const bool is_confirmed = known != misses_.end() && Time::clock::now() < known->second.time + kMissMemory;
  for (auto pause = kFirstLagPause;; pause *= 2) {
    const Time asked = Time::clock::now();
    try {
      return request(path, {}, arena);
    } catch (const RegistryMiss& miss) {
      if (!lag_deadline_) lag_deadline_ = asked + kReplicaLagMax;
      if (is_confirmed || asked >= *lag_deadline_) {
        if (misses_.size() >= kMissesMax) misses_.clear();
        misses_[path] = {batch_, asked, miss.what()};
        throw;
      }
    }
    sleep_until(std::min<Time>(asked + pause, *lag_deadline_));
  }
}

// Records outlive the subjects that their schemas refer to.
Value Registry::referenced(const Value& reference, Arena& arena) {
  const std::string path = version_path(member(reference, "subject").text(), member(reference, "version").to_int64().value_or(0));
  try {
    return request(path, {}, arena);
  } catch (const RegistryMiss&) {
    try {
      return request(path + "?deleted=true", {}, arena);
    } catch (const RegistryMiss& miss) {
      throw RegistryError(miss.what());
    }
  }
}

void Registry::collect(const std::string& name, const Value& response, std::set<std::string>& seen, SchemaTexts& texts) {
  if (!member(response, "schema").is(Kind::kString)) throw RegistryError(fmt::format("the response for {:.300} has no schema", name));
  std::string_view type = member(response, "schemaType").text();
  if (type.empty()) type = "AVRO";
  if (type != settings_.schema_type)
    throw FormatError(fmt::format("its type in the registry is {:.20}, not {}", type, settings_.schema_type));
  for (const Value& reference : member(response, "references").items()) {
    const std::string imported(member(reference, "name").text());
    if (!seen.insert(imported).second) continue;
    if (seen.size() > kReferencesMax) throw RegistryError("a schema has more than 100 references");
    Arena arena;
    collect(imported, referenced(reference, arena), seen, texts);
  }
  texts.push_back({name, std::string(member(response, "schema").text())});
}

SchemaTexts Registry::schema(const SchemaId& id) {
  std::set<std::string> seen;
  SchemaTexts texts;
  Arena arena;
  const Value response = look_up(fmt::format("/schemas/{}/{}", id.guid.empty() ? "ids" : "guids", id.text()), arena);
  try {
    collect("schema-" + id.text(), response, seen, texts);
  } catch (const RegistryError& error) {
    outage_ = error.what();
    throw;
  }
  return texts;
}

std::uint32_t Registry::id_of_version(std::string_view subject, std::int64_t version) {
  Arena arena;
  return id_in(look_up(version_path(subject, version), arena));
}

std::uint32_t Registry::id_of_schema(std::string_view subject, std::string_view text, bool register_it) {
  Arena arena;
  Value body = Value::object();
  body.append(arena, "schema", Value::string(text));
  if (settings_.schema_type != "AVRO") body.append(arena, "schemaType", Value::string(settings_.schema_type));
  try {
    return id_in(request(subject_path(subject) + (register_it ? "/versions" : ""), to_json(body), arena));
  } catch (const RegistryMiss& miss) {
    outage_ = miss.what();
    throw RegistryError(*outage_);
  }
}

}  // namespace sluice::format
