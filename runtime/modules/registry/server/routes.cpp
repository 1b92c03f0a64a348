// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/server/routes.hpp"

#include <strings.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/kafka_topics.hpp"
#include "runtime/modules/formats/builtin_registry.hpp"
#include "runtime/modules/registry/server/rules.hpp"

namespace sluice::registry {
namespace {

using Json = boost::json::value;
using JsonArray = boost::json::array;
using JsonObject = boost::json::object;

constexpr std::uint64_t kRegistryBodyBytesMax = 3U << 20;  // escapes enlarge a schema
constexpr std::size_t kMessageBytesMax = 8192;
constexpr std::int64_t kIdsAheadMax = 100;

http::Response registry_response(unsigned status, std::string body) {
  return {.status = status, .content_type = "application/vnd.schemaregistry.v1+json", .body = std::move(body)};
}

http::Response registry_error(unsigned code, std::string_view message) {
  const JsonObject body{{"error_code", code}, {"message", clean_text(message, kMessageBytesMax)}};
  return registry_response(code < 1000 ? code : code / 100, boost::json::serialize(body));
}

// One request. The public methods are the handlers.
class RegistryCall {
 public:
  RegistryCall(Store& store, const http::Request& request) : store_(store), request_(request) {}

  Json schema_by_id() {
    JsonObject out;
    const Id id = path_id();
    const auto visit = [&](const State& state) {
      check_access(state, id);
      write_content(formatted(state, id), out);
    };
    try {
      store_.read(visit);
    } catch (const Refusal& refusal) {
      // An id never changes its schema, so consumers can go on without a quorum.
      if (refusal.code != Code::kStore) throw;
      store_.read_cached([&](const State& state) {
        if (!state.schemas.contains(id)) throw Refusal(refusal);
        visit(state);
      });
    }
    return out;
  }

  Json versions_of_id() {
    JsonArray out;
    store_.read([&](const State& state) {
      check_access(state, path_id());
      for_each_version(state, [&](const std::string& name, VersionNumber number, const Version& version) {
        if (version.id == path_id()) out.push_back(JsonObject{{"subject", name}, {"version", number}});
      });
    });
    return out;
  }

  Json subjects_of_id() {
    JsonArray out;
    const Json rows = versions_of_id();
    for (const Json& row : rows.get_array()) {
      if (out.empty() || out.back() != row.at("subject")) out.push_back(row.at("subject"));
    }
    return out;
  }

  Json list_schemas() {
    JsonArray out;
    store_.read([&](const State& state) {
      for_each_version(state, [&](const std::string& name, VersionNumber number, const Version& version) {
        if (flag("latestOnly") && !out.empty() && out.back().at("subject").get_string() == name) out.pop_back();
        out.push_back(describe(state, name, {number, version}));
      });
    });
    return out;
  }

  Json list_subjects() {
    JsonArray out;
    store_.read([&](const State& state) {
      for_each_version(state, [&](const std::string& name, VersionNumber, const Version&) {
        if (flag("deletedOnly") && !state.versions(name, false).empty()) return;
        if (out.empty() || out.back().get_string() != name) out.emplace_back(name);
      });
    });
    return out;
  }

  Json list_versions() {
    JsonArray out;
    store_.read([&](const State& state) {
      for (const auto& [number, version] : state.existing_versions(subject(), with_deleted())) {
        if (version.deleted || !flag("deletedOnly")) out.emplace_back(number);
      }
    });
    return out;
  }

  Json get_version() {
    Json out;
    store_.read([&](const State& state) { out = describe(state, subject(), state.version(subject(), path_version(), with_deleted())); });
    return out;
  }

  Json referenced_by() {
    JsonArray out;
    store_.read([&](const State& state) {
      for (const Id id : state.referrers(subject(), state.version(subject(), path_version(), true).first, false)) out.emplace_back(id);
    });
    return out;
  }

  Json add_version() {
    const Registration wanted = registration();
    Id id = 0;
    store_.write([&](const State& state, Change& change) { id = register_schema(state, change, wanted, store_.cluster()); });
    // A second restore starts at the clock again, so no client may learn an id that is ahead of it.
    if (const std::int64_t ahead = id - id_clock(); ahead > 0 && ahead <= kIdsAheadMax) pause(ahead * kIdTick);
    return JsonObject{{"id", id}};
  }

  Json find_version() {
    const Registration wanted = registration();
    Json out;
    store_.read([&](const State& state) { out = describe(state, wanted.subject, look_up(state, wanted, with_deleted())); });
    return out;
  }

  Json check_compatibility() {
    const Registration wanted = registration();
    std::vector<std::string> reasons;
    store_.read([&](const State& state) {
      Versions earlier = state.versions(wanted.subject, false);
      if (request_.parameters.contains("version") && (path_version() != kLatest || !earlier.empty())) {
        if (earlier.empty()) throw Refusal(Code::kVersionNotFound, fmt::format("Version {} not found.", path_version()));
        earlier = Versions{state.version(wanted.subject, path_version(), false)};
      }
      reasons = incompatibilities(state, wanted, earlier);
    });
    JsonObject out{{"is_compatible", reasons.empty()}};
    JsonArray messages;
    for (const std::string& reason : reasons) messages.emplace_back(clean_text(reason, kMessageBytesMax));
    if (flag("verbose")) out["messages"] = std::move(messages);
    return out;
  }

  Json remove_version() {
    Json out;
    store_.write(
        [&](const State& state, Change& change) { out = delete_version(state, change, subject(), path_version(), flag("permanent")); });
    return out;
  }

  Json remove_subject() {
    std::vector<VersionNumber> numbers;
    store_.write([&](const State& state, Change& change) { numbers = delete_subject(state, change, subject(), flag("permanent")); });
    return JsonArray(numbers.begin(), numbers.end());
  }

  Json get_config() {
    Json out;
    store_.read([&](const State& state) { out = config_of(state); });
    return out;
  }

  Json put_config() {
    JsonObject out;
    const JsonObject fields = body();
    for (const auto& field : fields) {
      const Json& value = field.value();
      const bool is_unset = value.is_null() || value == Json(false) || value == Json("");
      if (is_unset || field.key() == "compatibility" || field.key() == "normalize") continue;
      throw Refusal(Code::kInvalidConfig, fmt::format("The setting '{}' is not supported", std::string_view(field.key())));
    }
    if (const auto level = text_field(fields, "compatibility")) out["compatibility"] = checked_level(*level);
    if (const auto normalize = flag_field(fields, "normalize")) out["normalize"] = *normalize;
    if (out.empty()) throw Refusal(Code::kInvalidConfig, "Send 'compatibility' or 'normalize'");
    store_.write([&](const State& state, Change& change) {
      check_writable(state, scope());
      if (const auto level = text_field(out, "compatibility")) change.set(scope(), "compatibility", *level);
      if (const auto normalize = flag_field(out, "normalize")) change.set(scope(), "normalize", *normalize ? "true" : "false");
    });
    return out;
  }

  Json remove_config() {
    Json out;
    store_.write([&](const State& state, Change& change) {
      if (!has_config(state)) throw Refusal(Code::kSubjectNotFound, fmt::format("Subject '{}' not found.", scope()));
      check_writable(state, scope());
      out = config_of(state);
      for (const char* name : {"compatibility", "normalize"}) change.set(scope(), name, "");
    });
    return out;
  }

  Json get_mode() {
    JsonObject out;
    store_.read([&](const State& state) {
      if (!scope().empty() && state.own_setting(scope(), "mode").empty() && !flag("defaultToGlobal"))
        throw Refusal(Code::kNoSubjectMode, fmt::format("Subject '{}' does not have subject-level mode configured", scope()));
      out["mode"] = state.setting(scope(), "mode");
    });
    return out;
  }

  Json put_mode() {
    const std::string mode = text_field(body(), "mode").value_or("");
    store_.write([&](const State& state, Change& change) { set_mode(state, change, scope(), mode, flag("force")); });
    return JsonObject{{"mode", mode}};
  }

  Json remove_mode() {
    std::string mode;
    store_.write([&](const State& state, Change& change) {
      mode = state.own_setting(subject(), "mode");
      if (mode.empty()) throw Refusal(Code::kSubjectNotFound, fmt::format("Subject '{}' not found.", subject()));
      change.set(subject(), "mode", "");
    });
    return JsonObject{{"mode", mode}};
  }

  // Applies `offset` and `limit` to the list that a GET returns.
  [[nodiscard]] Json page(Json all) const {
    if (!all.is_array() || request_.method != "GET") return all;
    JsonArray& items = all.get_array();
    items.erase(items.begin(), items.begin() + std::min(parse_number<std::size_t>(query("offset")).value_or(0), items.size()));
    items.resize(std::min(parse_number<std::size_t>(query("limit")).value_or(items.size()), items.size()));
    return all;
  }

 private:
  void pause(std::chrono::milliseconds time) const {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, request_.stop, time, [] { return false; });
    if (request_.stop.stop_requested()) throw Refusal(Code::kStore, "The node is shutting down");
  }

  [[nodiscard]] std::string query(const std::string& name) const {
    const auto found = request_.query.find(name);
    return found == request_.query.end() ? std::string() : found->second;
  }
  [[nodiscard]] bool flag(const std::string& name) const { return strcasecmp(query(name).c_str(), "true") == 0; }
  [[nodiscard]] bool with_deleted() const { return flag("deleted") || flag("deletedOnly"); }
  [[nodiscard]] std::string subject() const { return permitted(checked_subject(request_.parameters.at("subject"))); }
  // Empty for the global settings.
  [[nodiscard]] std::string scope() const { return request_.parameters.contains("subject") ? subject() : std::string(); }

  // A subject belongs to the stream of the topic that its name starts with.
  [[nodiscard]] bool may_use(std::string_view name) const {
    if (request_.streams.empty()) return true;
    if (name.ends_with("-key") || name.ends_with("-value")) name = name.substr(0, name.rfind('-'));
    const auto topic = config::from_kafka_name(name, "");
    return topic && request_.may_use(topic->stream);
  }

  [[nodiscard]] std::string permitted(std::string name) const {
    if (may_use(name)) return name;
    throw Refusal(Code::kForbidden,
                  fmt::format("API key '{}' may use only the subjects of its streams, not '{}'", request_.key_name, name));
  }

  void check_access(const State& state, Id id) const {
    std::ignore = state.content(id);
    if (request_.streams.empty()) return;
    for (const auto& [name, versions] : state.subjects) {
      if (std::ranges::any_of(versions, [id](const auto& entry) { return entry.second.id == id; }) && may_use(name)) return;
    }
    throw Refusal(Code::kForbidden, fmt::format("API key '{}' may use no subject that has schema {}", request_.key_name, id));
  }

  [[nodiscard]] Id path_id() const {
    if (const std::string hint = query("subject"); hint.starts_with(":.") && hint != ":.:") std::ignore = checked_subject(hint);
    if (const auto id = parse_number<Id>(request_.parameters.at("id"))) return *id;
    throw Refusal(Code::kSchemaNotFound, "Schema not found");
  }

  [[nodiscard]] VersionNumber path_version() const {
    const std::string& text = request_.parameters.at("version");
    const VersionNumber number = text == "latest" ? kLatest : parse_number<VersionNumber>(text).value_or(0);
    if (number > 0 || number == kLatest) return number;
    throw Refusal(Code::kInvalidVersion, "A version is a number from 1 to 2147483647, or \"latest\"");
  }

  [[nodiscard]] JsonObject body() const {
    boost::system::error_code error;
    Json parsed = boost::json::parse(request_.body, error);
    if (!parsed.is_object()) throw Refusal(Code::kBadRequest, "The request body must be a JSON object");
    return std::move(parsed.get_object());
  }

  [[nodiscard]] Registration registration() const {
    Registration wanted = read_registration(body());
    wanted.subject = subject();
    for (const Reference& reference : wanted.content.references) std::ignore = permitted(reference.subject);
    wanted.normalize = flag("normalize");
    return wanted;
  }

  [[nodiscard]] Content formatted(const State& state, Id id) const {
    Content content = state.content(id);
    const std::string format = query("format");
    if (format == "serialized" && content.type == schemas::Type::protobuf) content.text = state.parse(content, false)->serialized();
    if ((format == "resolved" && !content.references.empty()) || format == "ignore_extensions")
      throw Refusal(Code::kBadRequest, fmt::format("format={} is not supported", format));
    return content;
  }

  [[nodiscard]] Json describe(const State& state, const std::string& name, const std::pair<VersionNumber, Version>& entry) const {
    JsonObject out{{"subject", name}, {"version", entry.first}, {"id", entry.second.id}};
    write_content(formatted(state, entry.second.id), out);
    if (entry.second.deleted) out["deleted"] = true;
    return out;
  }

  void for_each_version(const State& state, const std::function<void(const std::string&, VersionNumber, const Version&)>& visit) const {
    std::string prefix = query("subjectPrefix");
    if (prefix.starts_with(":*:") || prefix.starts_with(":.:")) prefix.erase(0, 3);
    for (const auto& [name, versions] : state.subjects) {
      if (!may_use(name)) continue;
      for (const auto& [number, version] : versions) {
        if (name.starts_with(prefix) && (!version.deleted || with_deleted())) visit(name, number, version);
      }
    }
  }

  [[nodiscard]] bool has_config(const State& state) const {
    return scope().empty() || !state.own_setting(scope(), "compatibility").empty() || !state.own_setting(scope(), "normalize").empty();
  }

  [[nodiscard]] Json config_of(const State& state) const {
    if (!has_config(state) && !flag("defaultToGlobal"))
      throw Refusal(Code::kNoSubjectConfig, fmt::format("Subject '{}' does not have subject-level compatibility configured", scope()));
    JsonObject out{{"compatibilityLevel", state.setting(scope(), "compatibility")}};
    if (const std::string normalize = state.setting(scope(), "normalize"); !normalize.empty()) out["normalize"] = normalize == "true";
    return out;
  }

  Store& store_;
  const http::Request& request_;
};

using RegistryHandler = std::function<Json(RegistryCall&)>;

void add_registry_route(http::Router& router, Store& store, const char* method, const std::string& pattern, const RegistryHandler& handle) {
  const auto handler = [&store, handle, is_raw = pattern.ends_with("/schema")](const http::Request& request) {
    try {
      RegistryCall call(store, request);
      const Json result = call.page(handle(call));
      return registry_response(200, is_raw ? text_field(result.get_object(), "schema").value_or("") : boost::json::serialize(result));
    } catch (const Refusal& refusal) {
      return registry_error(static_cast<unsigned>(refusal.code), refusal.what());
    }
  };
  router.add({.method = method, .pattern = pattern, .handler = handler, .body_bytes_max = kRegistryBodyBytesMax});
}

}  // namespace

http::Router make_router(Store& store) {
  http::Router router;
  const auto add = [&](const char* method, const std::string& pattern, const RegistryHandler& handle) {
    add_registry_route(router, store, method, pattern, handle);
  };
  add("GET", "/", [](RegistryCall&) { return JsonObject(); });
  add("GET", "/contexts", [](RegistryCall&) { return JsonArray(1, Json(".")); });
  add("GET", "/schemas", &RegistryCall::list_schemas);
  add("GET", "/schemas/types", [](RegistryCall&) { return JsonArray{"JSON", "PROTOBUF", "AVRO"}; });
  add("GET", "/schemas/ids/{id}", &RegistryCall::schema_by_id);
  add("GET", "/schemas/ids/{id}/schema", &RegistryCall::schema_by_id);
  add("GET", "/schemas/ids/{id}/subjects", &RegistryCall::subjects_of_id);
  add("GET", "/schemas/ids/{id}/versions", &RegistryCall::versions_of_id);
  add("GET", "/subjects", &RegistryCall::list_subjects);
  add("POST", "/subjects/{subject}", &RegistryCall::find_version);
  add("DELETE", "/subjects/{subject}", &RegistryCall::remove_subject);
  add("GET", "/subjects/{subject}/versions", &RegistryCall::list_versions);
  add("POST", "/subjects/{subject}/versions", &RegistryCall::add_version);
  add("GET", "/subjects/{subject}/versions/{version}", &RegistryCall::get_version);
  add("DELETE", "/subjects/{subject}/versions/{version}", &RegistryCall::remove_version);
  add("GET", "/subjects/{subject}/versions/{version}/schema", &RegistryCall::get_version);
  add("GET", "/subjects/{subject}/versions/{version}/referencedby", &RegistryCall::referenced_by);
  add("POST", "/compatibility/subjects/{subject}/versions", &RegistryCall::check_compatibility);
  add("POST", "/compatibility/subjects/{subject}/versions/{version}", &RegistryCall::check_compatibility);
  for (const std::string scope : {"", "/{subject}"}) {
    add("GET", "/config" + scope, &RegistryCall::get_config);
    add("PUT", "/config" + scope, &RegistryCall::put_config);
    add("DELETE", "/config" + scope, &RegistryCall::remove_config);
    add("GET", "/mode" + scope, &RegistryCall::get_mode);
    add("PUT", "/mode" + scope, &RegistryCall::put_mode);
  }
  add("DELETE", "/mode/{subject}", &RegistryCall::remove_mode);
  return router;
}

http::Response translate_problem(http::Response response) {
  if (response.content_type != http::kProblemJson) return response;
  http::Response out = registry_error(response.status, text_field(boost::json::parse(response.body).as_object(), "detail").value_or(""));
  out.headers = std::move(response.headers);
  return out;
}

void serve_transforms(std::shared_ptr<Store> store) {
  if (!store) return format::set_builtin_registry({});
  const auto router = std::make_shared<const http::Router>(make_router(*store));
  format::set_builtin_registry([store = std::move(store), router](const std::string& target, const std::string& body) {
    http::Request request;
    request.method = body.empty() ? "GET" : "POST";
    request.body = body;
    request.role = http::Role::kReadWrite;
    const http::Head head{
        .method = request.method, .host = "localhost", .content_type = std::string(http::kJson), .has_request_header = true};
    const auto parsed = http::parse_target(target, request);
    const Result<const http::Route*> route = parsed ? router->admit(head, request) : fail(parsed.error());
    http::Response response = route ? (*route)->handler(request) : translate_problem(http::problem(route.error()));
    return format::BuiltinResponse{static_cast<int>(response.status), std::move(response.body)};
  });
}

}  // namespace sluice::registry
