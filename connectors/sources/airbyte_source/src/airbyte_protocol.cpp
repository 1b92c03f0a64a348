// SPDX-License-Identifier: Apache-2.0
#include "airbyte_protocol.hpp"

#include <algorithm>
#include <limits>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sluice/topic_name.hpp>

#include "connectors/lib/taps/json_schema.hpp"

namespace sluice::airbyte {
namespace {

using taps::json_string;
using taps::ObjectText;
using taps::Stream;

bool has_items(JsonValue list) {
  return list.begin() != list.end();
}

bool supports_mode(JsonValue entry, const std::string& mode) {
  const std::vector<std::string> modes = taps::strings_of(entry["supported_sync_modes"]);
  return modes.empty() ? mode == "full_refresh" : std::ranges::count(modes, mode) > 0;
}

[[noreturn]] void throw_unsupported_mode(const Stream& stream, std::string_view problem) {
  throw FatalError("tap.unsupported_mode", fmt::format("the stream {} {}", stream.name, problem),
                   {.hint = "correct its entries in sync_modes and cursor_fields"});
}

void choose_mode(JsonValue entry, Stream& stream) {
  const bool defines_cursor = entry["source_defined_cursor"].as_bool().value_or(false);
  const bool has_cursor = defines_cursor || !stream.cursor.empty();
  if (!stream.has_own_mode) {
    const bool incremental = (has_cursor && supports_mode(entry, "incremental")) || !supports_mode(entry, "full_refresh");
    stream.mode = incremental || stream.has_own_cursor ? "incremental" : "full_refresh";
  }
  if (!stream.selected) return;
  if (!supports_mode(entry, stream.mode)) throw_unsupported_mode(stream, "does not support " + stream.mode);
  if (stream.mode == "incremental" && !has_cursor) throw_unsupported_mode(stream, "needs a cursor field");
  if (stream.has_own_cursor && defines_cursor && taps::strings_of(entry["default_cursor_field"]) != std::vector{stream.cursor})
    throw_unsupported_mode(stream, "has a cursor that the source defines");
}

std::string cursor_path(JsonValue entry, const Stream& stream) {
  if (stream.mode != "incremental") return "[]";
  return taps::json_strings(stream.has_own_cursor ? std::vector{stream.cursor} : taps::strings_of(entry["default_cursor_field"]));
}

// A source reads the fields that the schema lists. It needs its cursor, which is removed from its records instead.
std::string selected_fields(JsonValue entry, const Stream& stream) {
  const JsonValue schema = entry["json_schema"];
  if (stream.excluded.empty() || schema["properties"].kind() != JsonKind::kObject) return taps::to_json(entry);
  ObjectText properties(schema["properties"]);
  for (const std::string& field : stream.excluded) {
    if (field != stream.cursor && !stream.cursor.starts_with(field + '.')) properties.erase(field);
  }
  return ObjectText(entry).set("json_schema", ObjectText(schema).set("properties", properties.text()).text()).text();
}

std::string configured_stream(JsonValue entry, const Stream& stream) {
  std::vector<std::string> key(stream.key.size());
  std::ranges::transform(stream.key, key.begin(), taps::json_strings);
  ObjectText out;
  out.set("stream", selected_fields(entry, stream))
      .set("sync_mode", json_string(stream.mode))
      .set("cursor_field", cursor_path(entry, stream));
  out.set("destination_sync_mode", R"("append")").set("primary_key", taps::json_array(key));
  return out.set("generation_id", "0").set("minimum_generation_id", "0").set("sync_id", "0").text();
}

LogLevel log_level_of(std::string_view name) {
  if (name == "FATAL" || name == "ERROR") return LogLevel::kError;
  if (name == "WARN" || name == "WARNING") return LogLevel::kWarn;
  return name == "DEBUG" || name == "TRACE" ? LogLevel::kDebug : LogLevel::kInfo;
}

std::int64_t emitted_us(JsonValue record) {
  const std::int64_t ms = record["emitted_at"].as_int64().value_or(0);
  return ms > 0 && ms < std::numeric_limits<std::int64_t>::max() / 1000 ? ms * 1000 : 0;
}

}  // namespace

std::optional<taps::Call> AirbyteProtocol::begin_discovery() {
  discovering_ = true;
  catalog_ = "{}";
  error_.reset();
  routes_.clear();
  return taps::Call{.arguments = {"discover"}};
}

std::vector<Stream> AirbyteProtocol::streams() const {
  JsonDocument document;
  std::vector<Stream> out;
  for (const JsonValue entry : document.parse(catalog_)["streams"]) {
    const StreamId id = StreamId::of(entry);
    out.push_back({.name = id.full_name(),
                   .short_name = id.name,
                   .fields = taps::schema_fields(entry["json_schema"]),
                   .key = taps::key_fields_of(entry["source_defined_primary_key"]),
                   .cursor = fmt::format("{}", fmt::join(taps::strings_of(entry["default_cursor_field"]), "."))});
  }
  return out;
}

void AirbyteProtocol::configure(std::vector<Stream>& streams) {
  JsonDocument document;
  std::set<std::string> names;
  selection_.clear();
  routes_.clear();
  std::size_t index = 0;
  for (const JsonValue entry : document.parse(catalog_)["streams"]) {
    Stream& stream = streams.at(index++);
    choose_mode(entry, stream);
    stream.extent = stream.mode == "full_refresh" ? taps::Extent::kAll : taps::Extent::kChanges;
    stream.resumes = true;
    stream.shares_position = state_.is_global();
    if (!stream.selected) continue;
    if (!names.insert(stream.name).second) {
      throw FatalError("tap.ambiguous_stream", fmt::format("two selected streams are called {}, so their records would mix", stream.name),
                       {.hint = "rename or leave out one of them in the source's config"});
    }
    const StreamId id = StreamId::of(entry);
    selection_[id] = stream.mode + (stream.has_own_cursor ? " " + stream.cursor : "");
    Route& route = routes_[id] = {.feed = {.id = stream.name,
                                           .schema = id.space,
                                           .table = id.name,
                                           .topic = to_topic_name(stream.name),
                                           .key = stream.key,
                                           .excluded = stream.excluded,
                                           .extent = stream.extent},
                                  .configured = configured_stream(entry, stream),
                                  .order = index};
    taps::describe_feed(route.feed, entry["json_schema"], settings_);
  }
}

// A legacy state has no position of a full refresh.
bool AirbyteProtocol::reset(const std::string& name) {
  for (const auto& [id, route] : routes_) {
    if (route.feed.id != name) continue;
    state_.forget(id);
    if (!state_.is_legacy() || route.feed.extent == taps::Extent::kAll) return true;
    reset_all();
    return false;
  }
  return true;
}

taps::Call AirbyteProtocol::begin_run(const std::set<std::string>& running) {
  discovering_ = all_streams_suspect_ = has_messages_ = false;
  error_.reset();
  state_.select(selection_);
  Selection selection;
  std::map<std::size_t, std::string> ordered;
  for (auto& [id, route] : routes_) {
    route.is_running = running.contains(route.feed.id);
    route.progress = Progress::kUnknown;
    route.is_suspect = false;
    route.feed.from_start = route.is_running && !state_.has(id);
    if (!route.is_running) continue;
    selection[id] = selection_.at(id);
    ordered[route.order] = route.configured;
  }
  std::vector<std::string> configured;
  configured.reserve(ordered.size());
  for (auto& [order, entry] : ordered) configured.push_back(std::move(entry));
  taps::Call call{.arguments = {"read"}, .files = {{"--catalog", ObjectText().set("streams", taps::json_array(configured)).text()}}};
  if (auto state = state_.file(selection)) call.files.push_back({"--state", *std::move(state)});
  return call;
}

void AirbyteProtocol::read(const taps::Message& message, taps::Listener& listener) {
  const std::string_view type = message["type"].text();
  has_messages_ = true;
  if (type == "RECORD" && !discovering_) return read_record(message, listener);
  if (type == "STATE" && !discovering_) return read_state(message["state"], listener);
  if (type == "TRACE") return read_trace(message["trace"], listener);
  if (type == "LOG") return listener.log(log_level_of(message["log"]["level"].text()), message["log"]["message"].text());
  if (type == "CATALOG" && discovering_) {
    catalog_ = taps::to_json(message["catalog"]);
  } else if (type == "CONTROL") {
    const JsonValue config = message["control"]["connectorConfig"]["config"];
    if (config.kind() == JsonKind::kObject) listener.replace_config(taps::to_json(config));
  } else if (type == "DEBUG") {  // the Python CDK's debug log
    listener.log(LogLevel::kDebug, message["message"].text());
  } else if (type.empty()) {
    taps::throw_invalid_message("a message without a type");
  } else if (type != "SPEC" && type != "CONNECTION_STATUS" && type != "CATALOG") {
    taps::throw_unsupported_message(type, "check that `command` is an Airbyte source");
  }
}

AirbyteProtocol::Route* AirbyteProtocol::find_route(const StreamId& id) {
  const auto found = find_stream(routes_, id);
  return found == routes_.end() ? nullptr : &found->second;
}

void AirbyteProtocol::read_record(const taps::Message& message, taps::Listener& listener) {
  const JsonValue body = message["record"];
  const StreamId id = StreamId::of(body, "stream");
  if (id.name.empty() || body["data"].kind() != JsonKind::kObject) taps::throw_invalid_message("a RECORD message without a stream or data");
  if (has_items(body["file_reference"]) || has_items(body["file"]))
    taps::throw_unsupported_message("RECORD with a file", "configure the source to replicate records instead of copying files");
  const Route* route = find_route(id);
  const std::string name = id.full_name();
  taps::TapRecord record{.payload = std::string(message.raw("record", "data")), .time_us = emitted_us(body)};
  if (const JsonValue changes = body["meta"]["changes"]; has_items(changes)) {
    record.headers.emplace_back("airbyte.changes", taps::as_payload(taps::to_json(changes)));
    listener.warn_of_records({"airbyte.values_changed", name, Severity::kWarning,
                              fmt::format("the source nulled or truncated values of {}: {}", name, taps::to_json(changes)),
                              "the header airbyte.changes marks each such record; correct the values at the origin"});
  }
  if (route != nullptr) return listener.row(route->feed, body["data"], std::move(record), {});
  const taps::Feed feed{
      .id = name, .schema = id.space, .table = id.name, .topic = to_topic_name(name), .excluded = taps::excluded_fields(settings_, name)};
  listener.row(feed, body["data"], std::move(record), {});
}

// Sources have emitted the state of a finished stream after that stream failed, which would skip its remaining rows.
void AirbyteProtocol::read_state(JsonValue state, taps::Listener& listener) {
  const Route* route = state["type"].text() == "STREAM" ? find_route(StreamId::of(state["stream"]["stream_descriptor"])) : nullptr;
  const bool is_suspect = route != nullptr ? all_streams_suspect_ || route->progress == Progress::kFailed : error_.has_value();
  if (is_suspect) return;
  state_.merge(state, selection_);
  listener.state_changed();
}

void AirbyteProtocol::read_trace(JsonValue trace, taps::Listener& listener) {
  if (trace["type"].text() == "ERROR") {
    const JsonValue error = trace["error"];
    Route* route = find_route(StreamId::of(error["stream_descriptor"]));
    if (route != nullptr) route->progress = Progress::kFailed;
    all_streams_suspect_ = all_streams_suspect_ || route == nullptr;
    const std::string text =
        fmt::format("the source reported an error: {} ({})", error["message"].text(), error["internal_message"].text());
    listener.log(LogLevel::kError, fmt::format("{} {}", text, error["stack_trace"].text()));
    const char* hint = error["failure_type"].text() == "config_error" ? "correct `config`" : "the daemon's log has the stack trace";
    if (!error_ || error_->code == "tap.stream_incomplete") error_ = ConnectorError("tap.run_failed", text, {.hint = hint}).outcome();
  }
  if (trace["type"].text() != "STREAM_STATUS") return;
  const StreamId id = StreamId::of(trace["stream_status"]["stream_descriptor"]);
  const std::string_view status = trace["stream_status"]["status"].text();
  if (Route* route = find_route(id); route != nullptr && route->progress != Progress::kFailed) {
    route->progress = status == "COMPLETE" ? Progress::kComplete : Progress::kStarted;
    route->is_suspect = all_streams_suspect_;
    if (status == "INCOMPLETE") route->progress = Progress::kFailed;
  }
  if (status == "INCOMPLETE" && !error_) {
    error_ = ConnectorError("tap.stream_incomplete", fmt::format("the source could not finish the stream {}", id.full_name()),
                            {.hint = "the daemon's log has the source's messages"})
                 .outcome();
  }
}

// Old sources report no status at all.
std::optional<Outcome> AirbyteProtocol::unfinished_streams() const {
  std::vector<std::string> names;
  bool has_status = false;
  for (const auto& [id, route] : routes_) {
    if (!route.is_running) continue;
    has_status = has_status || route.progress != Progress::kUnknown;
    if (route.progress != Progress::kComplete) names.push_back(id.full_name());
  }
  if (names.empty() || (!has_status && has_messages_)) return std::nullopt;
  return ConnectorError("tap.stream_incomplete", fmt::format("the source exited without finishing {}", fmt::join(names, ", ")),
                        {.hint = "the daemon's log has the source's messages; leave a stream that it cannot read out of `select`"})
      .outcome();
}

std::optional<Outcome> AirbyteProtocol::end(bool clean, taps::Listener& listener) {
  if (clean && !error_ && discovering_ && streams().empty())
    error_ = ConnectorError("tap.no_streams", "discovery found no stream", {.hint = "check the source's config and permissions"}).outcome();
  if (clean && !error_ && !discovering_) error_ = unfinished_streams();
  // A full refresh has a state only to resume. If it were kept, the next run would read nothing.
  for (const auto& [id, route] : routes_) {
    if (!route.is_running || (route.progress != Progress::kComplete && (!clean || error_))) continue;
    if (route.feed.extent == taps::Extent::kAll && state_.forget(id)) listener.state_changed();
    if (!route.is_suspect) listener.completed(route.feed);
  }
  return error_;
}

}  // namespace sluice::airbyte
