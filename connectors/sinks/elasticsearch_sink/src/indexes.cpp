// SPDX-License-Identifier: Apache-2.0
#include "indexes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include <sluice/change/fingerprint.hpp>

#include "field_types.hpp"
#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

JsonValue first_member(JsonValue object) {
  return object.begin() == object.end() ? JsonValue() : *object.begin();
}

// `alias` is a member of the response of GET _alias.
void write_add_alias(std::string_view index, std::string_view name, JsonValue alias, JsonWriter& json) {
  json.begin_object().key("add").begin_object().key("index").string(index).key("alias").string(name);
  copy_members(alias, [](std::string_view) { return true; }, json);
  json.end_object().end_object();
}

// Covers the types that the sink or dynamic mapping chooses, apart from text, which takes any scalar.
bool mapping_fits(std::string_view mapping, TypeKind kind) {
  using enum TypeKind;
  const bool is_integer = kind == kInt16 || kind == kInt32 || kind == kInt64;
  if (kind == kUnknown) return true;
  if (mapping == "long") return is_integer;
  if (mapping == "float" || mapping == "double") return is_integer || kind == kFloat || kind == kDouble || kind == kDecimal;
  if (mapping == "boolean") return kind == kBool;
  if (mapping == "date") return kind == kDate || kind == kTimestamp || kind == kTimestampTz;
  return true;
}

// The server sets these, and refuses them for a new index.
bool is_internal_setting(std::string_view name) {
  constexpr auto kPrefixes = std::to_array<std::string_view>({"index.uuid", "index.creation_date", "index.provided_name", "index.version.",
                                                              "index.history.uuid", "index.resize.", "index.shrink.", "index.blocks.",
                                                              "index.verified_", "index.routing.allocation.initial_recovery."});
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return name.starts_with(prefix); });
}

}  // namespace

JsonValue Indexes::call(std::string_view method, const std::string& path, std::string_view body) {
  return parse_response(cluster_.send(method, path, body), response_);
}

std::optional<std::string> Indexes::identity(const std::string& index) {
  const HttpResult& response = cluster_.send("GET", index_path(index) + "/_settings/index.uuid?flat_settings=true");
  if (is_missing_index(response)) return std::nullopt;
  // Writing does not need the privilege to view settings.
  if (response.status == 403) {
    return is_missing_index(cluster_.send("GET", index_path(index) + "/_doc/0?_source=false")) ? std::nullopt
                                                                                               : std::optional<std::string>("index");
  }
  std::string lowest;
  for (const JsonValue found : parse_response(response, response_)) {
    if (const std::string_view uuid = found["settings"]["index.uuid"].text(); lowest.empty() || uuid < lowest) lowest = uuid;
  }
  return lowest.empty() ? "index" : lowest;
}

// A delete with an external version creates the index, and no document.
void Indexes::create(const std::string& index) {
  BulkBody body;
  body.add([&](std::string& out) {
    JsonWriter json(out);
    json.begin_object().key("delete").begin_object().key("_index").string(index).key("_id").string("sluice: create the index");
    json.key("version").number(0).key("version_type").string("external_gte").end_object().end_object();
    out += '\n';
  });
  api_.send(body);
  if (identity(index)) return;
  const std::string reason = body.rejected().empty() ? "action.auto_create_index excludes it" : body.rejected().begin()->second.text;
  throw TransientError("elasticsearch.unavailable", fmt::format("cannot create the index {}: {}", index, reason), {.hint = "Create it."});
}

std::optional<bool> Indexes::has_documents(const std::string& index) {
  const HttpResult& response = cluster_.send("GET", index_path(index) + "/_count?terminate_after=1");
  if (response.status == 403) return std::nullopt;
  return !is_missing_index(response) && parse_response(response, response_)["count"].as_int64() != 0;
}

// Only an index that seems empty is refreshed.
bool Indexes::is_empty(const std::string& index) {
  const auto finds_none = [&] { return !has_documents(index).value_or(true); };
  return finds_none() && (!documents_.refresh(index) || finds_none());
}

std::optional<std::string> Indexes::add_alias(const std::string& index, const std::string& alias) {
  if (!is_index_name(alias) || identity(alias)) return std::nullopt;
  const HttpResult& response = cluster_.send("PUT", index_path(concrete_name(index)) + "/_alias" + index_path(alias), "{}");
  if (response.status == 200) return std::nullopt;
  if (!is_refusal(response)) throw_http_error(response);
  return fmt::format("cannot give the index {} the alias {}: {}", index, alias, response.body.substr(0, 300));
}

void Indexes::remove_alias(const std::string& index, const std::string& alias) {
  const HttpResult& response = cluster_.send("DELETE", index_path(concrete_name(index)) + "/_alias" + index_path(alias));
  if (response.status != 200 && !is_refusal(response)) throw_http_error(response);
}

std::string Indexes::concrete_name(const std::string& index) {
  const HttpResult& response = cluster_.send("GET", index_path(index) + "/_alias");
  const std::string_view name = is_refusal(response) ? "" : first_member(parse_response(response, response_)).key();
  return name.empty() ? index : std::string(name);
}

// It has no clone API, and restricts the index settings that a replacement copies.
void Indexes::refuse_serverless(const std::string& action) {
  const HttpResult& response = cluster_.send("GET", "/");
  if (is_refusal(response) || parse_response(response, response_)["version"]["build_flavor"].text() != "serverless") return;
  throw TransientError("elasticsearch.unavailable", "on Elastic Cloud Serverless, the sink cannot " + action,
                       {.hint = "Delete that index, and request a snapshot of the table."});
}

std::optional<std::string> Indexes::create_staging(const std::string& index) {
  const HttpResult& response = cluster_.send("PUT", index_path(index), R"({"mappings":{"enabled":false}})");
  if (response.body.find("resource_already_exists_exception") != std::string::npos) {
    documents_.clear(index);
  } else if (response.status == 403 && response.body.find("block_exception") == std::string::npos) {
    return response.body.substr(0, 300);
  } else if (is_refusal(response)) {
    throw TransientError("elasticsearch.unavailable",
                         fmt::format("cannot create the index {} for a reload: {}", index, response.body.substr(0, 300)),
                         {.http_status = response.status});
  } else if (response.status != 200) {
    throw_http_error(response);
  }
  return std::nullopt;
}

// An index that the user may not delete stays, and the next reload empties it.
void Indexes::drop_staging(const std::string& index) {
  const HttpResult& response = cluster_.send("DELETE", index_path(index));
  if (response.status != 200 && !is_refusal(response)) throw_http_error(response);
}

void Indexes::drop(const std::string& index) {
  call("DELETE", index_path(concrete_name(index)));
}

std::string Indexes::other_alias(const std::string& index, const std::string& known) {
  const std::string concrete = concrete_name(index);
  for (const JsonValue alias : call("GET", index_path(concrete) + "/_alias")[concrete]["aliases"]) {
    if (alias.key() != index && alias.key() != known) return std::string(alias.key());
  }
  return "";
}

void Indexes::clone(const std::string& from, const std::string& to) {
  refuse_serverless("rename the index " + from);
  call("PUT", index_path(from) + "/_settings", R"({"index.blocks.write":true})");
  try {
    call("POST", index_path(from) + "/_clone" + index_path(to), R"({"settings":{"index.blocks.write":null}})");
  } catch (const TransientError&) {
    call("PUT", index_path(from) + "/_settings", R"({"index.blocks.write":null})");
    throw;
  }
}

void Indexes::hand_over(const std::string& from, const std::string& to, const std::string& alias) {
  std::string actions;
  JsonWriter json(actions);
  json.begin_array();
  if (!alias.empty()) write_add_alias(to, alias, {}, json);
  for (const JsonValue known : call("GET", index_path(from) + "/_alias")[from]["aliases"]) write_add_alias(to, known.key(), known, json);
  json.begin_object().key("remove_index").begin_object().key("index").string(from).end_object().end_object().end_array();
  call("POST", "/_aliases", object_with("actions", actions));
}

void Indexes::rename(const std::string& from, const std::string& to) {
  if (!identity(from)) return;
  std::string actions;
  JsonWriter json(actions);
  json.begin_array();
  for (const JsonValue index : call("GET", index_path(from) + "/_alias")) {
    if (index.key() == from) continue;
    write_add_alias(index.key(), to, index["aliases"][from], json);
    json.begin_object().key("remove").begin_object().key("index").string(index.key()).key("alias").string(from).end_object().end_object();
  }
  json.end_array();
  if (actions != "[]") {
    call("POST", "/_aliases", object_with("actions", actions));
    return;
  }
  if (!identity(to)) clone(from, to);
  // The clone recovers its shards from the original, and may not have finished.
  const auto count = [&](const std::string& index) {
    documents_.refresh(index);
    const JsonValue root = call("GET", index_path(index) + "/_count");
    return root["_shards"]["successful"].as_int64() == root["_shards"]["total"].as_int64() ? root["count"].as_int64() : std::nullopt;
  };
  if (const auto copied = count(to); !copied || copied != count(from)) {
    throw TransientError("elasticsearch.unavailable", fmt::format("the clone {} does not have the documents of {} yet", to, from),
                         {.hint = "Check the health of the clone."});
  }
  hand_over(from, to, "");
}

void Indexes::map_numbers(const std::string& index, std::span<const TableColumn> columns) {
  const auto is_real = [](const TableColumn& column) {
    return column.type.kind == TypeKind::kFloat || column.type.kind == TypeKind::kDouble;
  };
  if (std::ranges::none_of(columns, is_real)) return;
  const JsonValue mappings = first_member(call("GET", index_path(index) + "/_mapping"))["mappings"];
  if (mappings["dynamic_templates"].exists() || (mappings["dynamic"].exists() && mappings["dynamic"].text() != "true")) return;
  std::string fields;
  JsonWriter json(fields);
  json.begin_object();
  for (const TableColumn& column : columns) {
    // NaN and the infinities arrive as strings.
    if (is_real(column) && !mappings["properties"][column.name].exists())
      json.key(column.name).raw(R"({"type":"double","ignore_malformed":true})");
  }
  json.end_object();
  if (fields == "{}") return;
  // After a refusal, dynamic mapping applies.
  const HttpResult& response = cluster_.send("PUT", index_path(index) + "/_mapping", object_with("properties", fields));
  if (response.status != 200 && !is_refusal(response)) throw_http_error(response);
}

std::set<std::string> Indexes::find_conflicts(const std::string& index, std::span<const TableColumn> columns) {
  std::set<std::string> names;
  const JsonValue fields = first_member(call("GET", index_path(index) + "/_mapping"))["mappings"]["properties"];
  for (const TableColumn& column : columns) {
    const JsonValue field = fields[column.name];
    if (!is_own_field(field) && !mapping_fits(field["type"].text(), column.type.kind)) names.insert(column.name);
  }
  return names;
}

void Indexes::replace(const std::string& index, const std::set<std::string>& fields, const std::function<void(const std::string&)>& fill) {
  refuse_serverless("change the type of a field of " + index);
  const JsonValue root = call("GET", index_path(index) + "?flat_settings=true");
  std::size_t indexes = 0;
  for (auto member = root.begin(); member != root.end(); ++member) ++indexes;
  if (indexes != 1) {
    throw TransientError("elasticsearch.unavailable", fmt::format("cannot change the mapping of {}, an alias of several indexes", index),
                         {.hint = "Point the alias at one new index."});
  }
  const JsonValue old = first_member(root);
  const std::string old_name(old.key());
  const std::string name = fmt::format("{}-{:014x}", index, cdc::Fingerprint().add(old["settings"]["index.uuid"].text()).value());
  // A column's name with a dot is mapped inside an object.
  const auto is_kept = [&](std::string_view key) {
    return std::ranges::none_of(fields, [&](std::string_view field) { return field == key || field.substr(0, field.find('.')) == key; });
  };
  std::string body;
  JsonWriter json(body);
  json.begin_object().key("settings").begin_object();
  copy_members(old["settings"], [](std::string_view key) { return !is_internal_setting(key); }, json);
  json.end_object().key("mappings").begin_object().key("properties").begin_object();
  copy_members(old["mappings"]["properties"], is_kept, json);
  copy_members(old["mappings"], [](std::string_view key) { return key != "properties"; }, json.end_object());
  json.end_object().end_object();
  drop_staging(name);
  call("PUT", index_path(name), body);
  fill(name);
  documents_.refresh(name);
  hand_over(old_name, name, old_name == index ? index : "");
}

}  // namespace sluice::elasticsearch_sink
