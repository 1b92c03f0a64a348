// SPDX-License-Identifier: Apache-2.0
#include "singer_protocol.hpp"

#include <algorithm>
#include <cctype>
#include <set>

#include <fmt/format.h>
#include <sluice/json_writer.hpp>
#include <sluice/time/rfc3339.hpp>
#include <sluice/topic_name.hpp>

#include "connectors/lib/taps/json_schema.hpp"

namespace sluice::singer {
namespace {

constexpr std::size_t kStreamsMax = 4096;  // as many as a worker has topics

std::string message_type(const taps::Message& message) {
  std::string type(message["type"].text());
  for (char& c : type) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return type;
}

std::string method_of(const taps::Stream& stream) {
  return stream.mode == "INCREMENTAL" && !stream.cursor.empty() ? "INCREMENTAL by " + stream.cursor : stream.mode;
}

// Whether a part of a state holds anything besides nulls and empty containers. JsonDocument bounds the depth of the recursion.
bool has_position(JsonValue value) {
  bool found = !value.text().empty() && value.key() != "currently_syncing";
  for (const JsonValue member : value) found = found || has_position(member);
  return found;
}

// Taps also keep a table's version, and Meltano's SDK the parents of a child stream, in a bookmark that limits nothing.
bool has_cursor(JsonValue value) {
  if (value.key() == "version" || value.key() == "initial_full_table_complete" || value.key() == "context") return false;
  bool found = !value.text().empty();
  for (const JsonValue member : value) found = found || has_cursor(member);
  return found;
}

bool has_usual_layout(JsonValue state) {
  return state["bookmarks"].kind() == JsonKind::kObject || !has_position(state);
}

bool starts_over(JsonValue state, const taps::Stream& stream) {
  return has_usual_layout(state) && !has_position(state["bookmarks"][stream.name]) && !has_position(state["bookmarks"][stream.short_name]);
}

}  // namespace

void SingerProtocol::restore(JsonValue state) {
  if (!state["singer"].exists()) taps::throw_foreign_state();
  tap_state_ = taps::to_json(state["singer"]);
  for (const JsonValue stream : state["streams"])
    history_[std::string(stream.key())] = {std::string(stream["version"].text()), stream["replaced"].as_bool().value_or(false)};
  for (const JsonValue method : state["methods"]) methods_[std::string(method.key())] = method.text();
}

std::string SingerProtocol::state() const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("singer").raw(tap_state_).key("streams").begin_object();
  for (const auto& [name, history] : history_)
    json.key(name).begin_object().key("version").string(history.version).key("replaced").boolean(history.replaced).end_object();
  json.end_object().key("methods").begin_object();
  for (const auto& [name, method] : methods_) json.key(name).string(method);
  json.end_object().end_object();
  return out;
}

std::optional<taps::Call> SingerProtocol::begin_discovery() {
  if (settings_.catalog_flag == CatalogFlag::kNone) return std::nullopt;
  discovering_ = true;
  discovered_.clear();
  return taps::Call{.arguments = {"--discover"}};
}

void SingerProtocol::configure(std::vector<taps::Stream>& streams) {
  if (streams.empty()) return;
  JsonDocument document;
  const std::string fallback(document.parse(settings_.config_json())["default_replication_method"].text());
  const JsonValue catalog = document.parse(catalog_);
  choose_methods(catalog, fallback, streams);
  lineages_ = catalog_lineages(catalog, streams);
  configured_ = streams;
  reads_changes_ = std::ranges::any_of(streams, [](const taps::Stream& stream) { return stream.selected && stream.mode != "FULL_TABLE"; });
  const JsonValue state = document.parse(tap_state_);
  for (taps::Stream& stream : streams) stream.extent = extent_of(stream, state);
  configured_ = streams;
  // Two entries of a faulty catalog can have one name, and must not take turns to reset its bookmark.
  std::set<std::string> seen;
  for (const taps::Stream& stream : configured_) {
    if (!stream.selected || !seen.insert(stream.name).second) continue;
    const std::string method = method_of(stream);
    if (const auto old = methods_.find(stream.name); old != methods_.end() && old->second != method)
      drop_bookmark(stream, old->second, method);
    methods_[stream.name] = method;
  }
}

// Whether the tap reads the stream only for the changed rows of an ancestor.
bool SingerProtocol::follows_parent(const taps::Stream& stream) const {
  const taps::Stream* ancestor = &stream;
  for (std::size_t depth = 0; reads_changes_ && depth < configured_.size(); ++depth) {
    const std::string& parent = lineages_.at(ancestor->name).parent;
    if (parent.empty()) return false;
    ancestor = find_stream(parent);
    if (ancestor == nullptr || ancestor->mode != "FULL_TABLE") return true;
  }
  return false;
}

// Whether the run's state certainly lacks a cursor for the stream. A bookmark with an unknown name could belong to any stream.
bool SingerProtocol::is_without_cursor(const std::string& name, const std::string& short_name) const {
  bool is_without = has_usual_layout(given_state_);
  for (const JsonValue bookmark : given_state_["bookmarks"]) {
    const std::string owner(bookmark.key());
    const bool is_of_another = owner != name && owner != short_name && (history_.contains(owner) || find_stream(owner) != nullptr);
    is_without = is_without && (is_of_another || !has_cursor(bookmark));
  }
  return is_without;
}

// A child stream is FULL_TABLE too, and most catalogs do not name its parent.
taps::Extent SingerProtocol::extent_of(const taps::Stream& stream, JsonValue state) const {
  const Lineage& lineage = lineages_.at(stream.name);
  if (stream.mode != "FULL_TABLE" || follows_parent(stream)) return taps::Extent::kChanges;
  if (!reads_changes_ || lineage.is_table) return taps::Extent::kAll;
  const bool names_parents = std::ranges::any_of(lineages_, [](const auto& other) { return !other.second.parent.empty(); });
  const bool is_root = stream.has_own_mode || names_parents;
  return is_root && (lineage.is_forced || has_usual_layout(state)) ? taps::Extent::kAll : taps::Extent::kPerhapsAll;
}

// A parent that runs without its child moves on, and the child misses rows. Streams of one log share a slot.
bool SingerProtocol::runs_alone(const taps::Stream& stream) const {
  const Lineage& lineage = lineages_.at(stream.name);
  if (lineage.is_table) return stream.mode != "LOG_BASED";
  const auto is_child = [&](const auto& other) { return other.second.parent == stream.name || other.second.parent == stream.short_name; };
  if (stream.extent != taps::Extent::kAll || !lineage.parent.empty() || std::ranges::any_of(lineages_, is_child)) return false;
  JsonDocument document;
  return settings_.records == taps::Records::kChanges || starts_over(document.parse(tap_state_), stream);
}

// By convention a stream's position is in bookmarks.STREAM. Returns false if it may be elsewhere.
bool SingerProtocol::erase_bookmark(const taps::Stream& stream) {
  JsonDocument document;
  const JsonValue state = document.parse(tap_state_);
  const JsonValue bookmarks = state["bookmarks"];
  const std::string& name = bookmarks[stream.name].exists() ? stream.name : stream.short_name;
  if (bookmarks[name].exists()) {
    tap_state_ = taps::ObjectText(state).set("bookmarks", taps::ObjectText(bookmarks).erase(name).text()).text();
    return true;
  }
  bool is_conventional = bookmarks.kind() == JsonKind::kObject || tap_state_ == "null" || tap_state_ == "{}";
  for (const JsonValue bookmark : bookmarks) is_conventional = is_conventional && find_stream(std::string(bookmark.key())) != nullptr;
  return is_conventional;
}

bool SingerProtocol::reset(const std::string& name) {
  const auto listed = std::ranges::find(configured_, name, &taps::Stream::name);
  const taps::Stream stream = listed != configured_.end() ? *listed : taps::Stream{.name = name, .short_name = name};
  if (tap_state_ == "null") return true;
  bool is_enough = erase_bookmark(stream);
  if (listed != configured_.end() && stream.extent == taps::Extent::kAll) {
    // A parent that is not selected can have a position too.
    is_enough = reads_changes_ || lineages_.at(name).is_table || (is_enough && settings_.records == taps::Records::kRows);
  } else if (listed != configured_.end() && (stream.extent == taps::Extent::kPerhapsAll || follows_parent(stream))) {
    is_enough = false;
  }
  const bool is_new = reads_changes_ && !history_.contains(stream.name) && !history_.contains(stream.short_name);
  if (is_enough || is_new) return true;
  reset_all();
  return false;
}

// Many taps would compare the new cursor with the old one's value, and skip rows.
void SingerProtocol::drop_bookmark(const taps::Stream& stream, const std::string& old_method, const std::string& new_method) {
  if (erase_bookmark(stream) || old_method == "FULL_TABLE") return;
  throw FatalError(
      "singer.method_changed",
      fmt::format("{} changed from {} to {}, and its old position cannot be found in the tap's state", stream.name, old_method, new_method),
      {.hint = "restore sync_modes and cursor_fields, or use a new connector key to read everything again"});
}

taps::Call SingerProtocol::begin_run(const std::set<std::string>& running) {
  discovering_ = false;
  running_ = running;
  is_partial_ =
      std::ranges::any_of(configured_, [&](const taps::Stream& stream) { return stream.selected && !running.contains(stream.name); });
  given_state_ = given_document_.parse(tap_state_);
  routes_.clear();
  taps::Call call;
  if (!configured_.empty()) {
    JsonDocument document;
    call.files.push_back({settings_.catalog_flag == CatalogFlag::kProperties ? "--properties" : "--catalog",
                          selected_catalog(document.parse(catalog_), configured_, running)});
  }
  if (tap_state_ != "null") call.files.push_back({"--state", tap_state_});
  return call;
}

void SingerProtocol::read(const taps::Message& message, taps::Listener& listener) {
  if (discovering_) {
    catalog_ = taps::to_json(message.root());
    discovered_ = catalog_streams(message.root());
    return;
  }
  const std::string type = message_type(message);
  if (type == "STATE") {
    if (!message["value"].exists()) taps::throw_invalid_message("a STATE message without a value");
    read_state(message["value"]);
    return listener.state_changed();
  }
  if (type.empty()) taps::throw_invalid_message("a message without a type");
  if (type == "METRIC" || type == "LOG") return listener.log(LogLevel::kInfo, taps::to_json(message.root()));
  if (type != "RECORD" && type != "SCHEMA" && type != "ACTIVATE_VERSION") {
    taps::throw_unsupported_message(
        type, type == "BATCH" ? "remove batch_config from the tap's config" : "configure the tap to write only standard Singer messages");
  }
  const std::string name(message["stream"].text());
  if (name.empty()) taps::throw_invalid_message(fmt::format("a {} message without a stream", type));
  if (type == "RECORD") return read_record(name, message, listener);
  if (type == "ACTIVATE_VERSION") return read_activation(name, message, listener);
  Route& route = route_of(name, listener);
  if (taps::KeyFields key = taps::key_fields_of(message["key_properties"]); !route.has_own_key && !key.empty())
    route.feed.key = std::move(key);
  taps::describe_feed(route.feed, message["schema"], settings_);
}

// A tap may write only the bookmarks of the streams that it reads.
void SingerProtocol::read_state(JsonValue value) {
  tap_state_ = taps::to_json(value);
  if (!is_partial_ || value.kind() != JsonKind::kObject || given_state_["bookmarks"].kind() != JsonKind::kObject) return;
  taps::ObjectText bookmarks(value["bookmarks"]);
  for (const JsonValue old : given_state_["bookmarks"]) {
    const taps::Stream* stream = find_stream(std::string(old.key()));
    if (stream != nullptr && !running_.contains(stream->name) && !value["bookmarks"][old.key()].exists())
      bookmarks.set(old.key(), taps::to_json(old));
  }
  tap_state_ = taps::ObjectText(value).set("bookmarks", bookmarks.text()).text();
}

// Messages name a stream by its id or by its short name, which a stream that is not selected may share.
const taps::Stream* SingerProtocol::find_stream(const std::string& name) const {
  const taps::Stream* found = nullptr;
  for (const taps::Stream& stream : configured_) {
    if (stream.name == name && stream.selected) return &stream;
    if ((stream.name == name || stream.short_name == name) && (found == nullptr || !found->selected)) found = &stream;
  }
  return found;
}

SingerProtocol::Route& SingerProtocol::route_of(const std::string& name, taps::Listener& listener) {
  if (const auto known = routes_.find(name); known != routes_.end()) return known->second;
  if (routes_.size() >= kStreamsMax) taps::throw_invalid_message(fmt::format("more than {} streams", kStreamsMax));
  if (history_.try_emplace(name).second) listener.state_changed();
  Route route{.feed = {.id = name,
                       .table = name,
                       .topic = to_topic_name(name),
                       .excluded = taps::excluded_fields(settings_, name),
                       .extent = taps::Extent::kPerhapsAll,
                       .from_start = !has_position(given_state_),
                       .seems_whole = is_without_cursor(name, name)}};
  if (const taps::Stream* stream = find_stream(name)) {
    route.feed.id = stream->name;
    route.feed.key = stream->key;
    route.feed.excluded = stream->excluded;
    // A tap can describe a stream that it was not asked to read.
    route.feed.extent = running_.contains(stream->name) ? stream->extent : taps::Extent::kChanges;
    route.feed.from_start = starts_over(given_state_, *stream);
    // The catalog calls such a stream FULL_TABLE, so its user expects deletes whatever its bookmark holds.
    route.feed.seems_whole = stream->extent == taps::Extent::kPerhapsAll || is_without_cursor(stream->name, stream->short_name);
    route.feed.omits_unchanged = stream->mode == "LOG_BASED";
    route.has_own_key = stream->has_own_key;
    const auto sharing = std::ranges::count_if(configured_, [&](const auto& other) { return other.selected && other.short_name == name; });
    if (sharing > 1 && stream->name != name) {
      throw FatalError("tap.ambiguous_stream",
                       fmt::format("the tap calls {} selected streams {}, so their records would mix", sharing, name),
                       {.hint = "select one of them by its full name, and read the others with connectors of their own"});
    }
  } else if (const auto own = settings_.key_fields.find(name); own != settings_.key_fields.end()) {
    route.feed.key = taps::parse_key_fields(own->second);
    route.has_own_key = true;
  }
  return routes_[name] = std::move(route);
}

void SingerProtocol::read_record(const std::string& name, const taps::Message& message, taps::Listener& listener) {
  const JsonValue data = message["record"];
  if (data.kind() != JsonKind::kObject) taps::throw_invalid_message(fmt::format("a RECORD message of {} without a record", name));
  Route& route = route_of(name, listener);
  route.has_rows = true;
  taps::TapRecord record{.payload = std::string(message.raw("record")),
                         .time_us = rfc3339_to_us(message["time_extracted"].text()).value_or(0)};
  if (const std::string_view version = message["version"].text(); !version.empty()) {
    record.headers.emplace_back("singer.version", version);
    if (std::string& first = history_[name].version; first.empty()) {
      first = version;
      listener.state_changed();
    }
  }
  listener.row(route.feed, data, std::move(record), applied_version(route, message["version"].text()));
}

// Meltano's SDK gives a child stream a new version in each run, also if it reads only a part of it. It names no parents.
std::string_view SingerProtocol::applied_version(const Route& route, std::string_view version) const {
  if (version.empty() || settings_.records != taps::Records::kChanges || settings_.activate_version == ActivateVersion::kIgnore) return {};
  const taps::Stream* stream = find_stream(route.feed.id);
  const bool may_be_partial = stream != nullptr && (follows_parent(*stream) || stream->extent == taps::Extent::kPerhapsAll);
  return may_be_partial ? std::string_view() : version;
}

void SingerProtocol::read_activation(const std::string& name, const taps::Message& message, taps::Listener& listener) {
  const std::string version(message["version"].text());
  if (version.empty()) taps::throw_invalid_message("an ACTIVATE_VERSION message without a version");
  const Route& route = route_of(name, listener);
  if (settings_.activate_version == ActivateVersion::kEmit) {
    listener.record({.topic = route.feed.topic,
                     .payload = taps::as_payload(taps::to_json(message.root())),
                     .headers = {{"singer.activate_version", version}}});
  }
  listener.activated(route.feed, applied_version(route, version));
  History& history = history_[name];
  if (history.version.empty()) history.version = version;
  history.replaced = history.replaced || history.version != version;
  listener.state_changed();
  warn_if_replaced(name, listener);
}

void SingerProtocol::warn_if_replaced(const std::string& name, taps::Listener& listener) {
  if (!history_[name].replaced || settings_.activate_version != ActivateVersion::kWarn) return;
  if (settings_.records == taps::Records::kChanges || settings_.ignore_deletes) return;
  listener.warn(
      {"singer.deletes_not_copied", name, Severity::kWarning,
       fmt::format("the tap replaced all rows of {} with a new version; rows that were deleted at the origin stay in the sinks", name),
       R"(set records = "changes" and the sink's mode = "cdc" to delete such rows, or activate_version = "ignore" to keep them)"});
}

// A tap that ignores its catalog exits with 0 too.
void SingerProtocol::warn_of_silent_streams(taps::Listener& listener) const {
  for (const taps::Stream& stream : configured_) {
    if (!stream.selected || history_.contains(stream.name) || history_.contains(stream.short_name)) {
      listener.clear_warning("tap.stream_silent", stream.name);
      continue;
    }
    if (!running_.contains(stream.name)) continue;
    listener.warn({"tap.stream_silent", stream.name, Severity::kWarning,
                   fmt::format("the tap has never written a schema or a record of the selected stream {}", stream.name),
                   "look for the reason in the tap's log; a child stream may need its parent in `select`"});
  }
}

std::optional<Outcome> SingerProtocol::end(bool clean, taps::Listener& listener) {
  for (const auto& [name, history] : history_) warn_if_replaced(name, listener);
  if (!clean) return std::nullopt;
  if (discovering_ && discovered_.empty()) {
    return ConnectorError("tap.no_streams", "discovery found no stream",
                          {.hint = R"(check the tap's config and permissions; set catalog_flag = "none" if it has no discovery)"})
        .outcome();
  }
  if (discovering_) return std::nullopt;
  if (history_.empty() && !is_partial_) {
    return ConnectorError("tap.no_streams", "the tap exited without writing a schema or a record",
                          {.hint = R"(an older tap may need catalog_flag = "properties")"})
        .outcome();
  }
  warn_of_silent_streams(listener);
  for (const auto& [name, route] : routes_) {
    const auto lineage = lineages_.find(route.feed.id);
    // A stream may be empty only because the run left out a parent that the catalog does not name.
    const bool is_certain = route.has_rows || !is_partial_ || (lineage != lineages_.end() && lineage->second.is_table);
    if (is_certain && (lineage == lineages_.end() || running_.contains(route.feed.id))) listener.completed(route.feed);
  }
  return std::nullopt;
}

}  // namespace sluice::singer
