// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/source_offsets.hpp"

#include <algorithm>

#include <boost/json.hpp>
#include <sluice/time/rfc3339.hpp>

#include "core/base/parse_number.hpp"
#include "runtime/modules/connect/translation/file_position.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

json::array debezium_offsets(const Properties& config, json::object offset, bool is_in_snapshot) {
  if (is_in_snapshot) {
    offset["snapshot"] = true;
    offset["snapshot_completed"] = false;
  }
  json::object item;
  item["partition"].emplace_object()["server"] = debezium_server_name(config);
  item["offset"] = std::move(offset);
  return json::array(1, item);
}

// Without the message type, Debezium would skip a change that begins at this LSN.
json::array postgres_capture_offsets(const Properties& config, const json::value& state) {
  const json::value& lsn = state.at("lsn");
  const auto is_unread = [](const json::key_value_pair& table) { return table.value().as_object().contains("snapshot"); };
  return debezium_offsets(config, {{"lsn", lsn}, {"lsn_proc", lsn}, {"lsn_commit", lsn}, {"messageType", "COMMIT"}},
                          std::ranges::any_of(state.at("snapshots").as_object(), is_unread));
}

json::array mysql_capture_offsets(const Properties& config, const json::value& state) {
  const json::value* const next = state.as_object().if_contains("offset");  // only without GTIDs
  json::object offset{{"file", state.at("last").at("file")}, {"pos", next != nullptr ? *next : state.at("last").at("offset")}};
  if (next == nullptr && state.at("gtids") != "") offset["gtids"] = state.at("gtids");
  const auto is_unread = [](const json::value& table) { return table.as_object().contains("step"); };
  return debezium_offsets(config, std::move(offset), std::ranges::any_of(state.at("tables").as_array(), is_unread));
}

// A connection string up to its path, without the login. Empty if a config provider holds the string.
std::string mongodb_hosts(std::string_view url) {
  if (!url.starts_with("mongodb://") && !url.starts_with("mongodb+srv://")) return "";
  const std::string scheme(url.substr(0, url.find('/') + 2));
  url.remove_prefix(scheme.size());
  url.remove_prefix(url.rfind('@') + 1);
  return scheme + std::string(url.substr(0, url.find_first_of("/?"))) + '/';
}

json::array mongodb_offsets(const Properties& config, const json::value& state) {
  const Keys keys(config);
  const json::array& copies = state.at("copies").as_array();
  const bool is_in_snapshot = !copies.empty() && !copies.front().as_object().contains("signalled");
  json::object partition;
  json::object offset;
  if (keys.peek("connector.class").value_or("").contains("MongoDb")) {
    partition["server_id"] = debezium_server_name(config);
    offset = {{"sec", -1}, {"ord", -1}, {"resume_token", state.at("token")}};  // as Debezium stores a token without an event
    if (is_in_snapshot) offset["initsync"] = true;
  } else {
    const bool is_named = !keys.peek("offset.partition.name").value_or("").empty();
    partition["ns"] = (is_named ? "" : mongodb_hosts(keys.peek("connection.uri").value_or(""))) + std::string(state.at("name").as_string());
    offset["_id"] = state.at("token_json");
    if (is_in_snapshot) offset["copy"] = "true";
  }
  return json::array(1, json::object{{"partition", std::move(partition)}, {"offset", std::move(offset)}});
}

// Reads a database's date or timestamp, which is in UTC unless it has a zone.
std::int64_t cursor_time_us(std::string text) {
  constexpr std::size_t kDateBytes = 10;
  if (text.size() == kDateBytes) text += " 00:00:00";
  text.at(kDateBytes) = 'T';
  const std::size_t zone = text.find_first_of("Z+-", kDateBytes);
  if (zone == std::string::npos) {
    text += 'Z';
  } else if (zone + 3 == text.size()) {
    text += ":00";
  }
  return rfc3339_to_us(text).value();
}

json::array polling_offsets(const Properties& config, const json::value& state) {
  const std::string mode = Keys(config).take_choice("mode", {"bulk", "incrementing", "timestamp", "timestamp+incrementing"});
  json::array offsets;
  const auto add = [&](std::string_view kind, std::string_view name, const json::array& cursor) {
    if (cursor.empty()) return;
    json::object item;
    item["partition"].emplace_object()[kind] = name;
    json::object& offset = item["offset"].emplace_object();
    if (mode.contains("incrementing")) offset["incrementing"] = parse_number<std::int64_t>(std::string(cursor.back().as_string())).value();
    if (mode.contains("timestamp")) {
      const std::int64_t time_us = cursor_time_us(std::string(cursor.front().as_string()));
      const std::int64_t fraction_us = ((time_us % 1'000'000) + 1'000'000) % 1'000'000;
      offset["timestamp"] = (time_us - (fraction_us % 1000)) / 1000;
      offset["timestamp_nanos"] = fraction_us * 1000;
    }
    offsets.emplace_back(std::move(item));
  };
  if (const json::value* const cursor = state.as_object().if_contains("cursor")) {
    add("query", "query", cursor->as_array());
    return offsets;
  }
  for (const json::key_value_pair& table : state.at("tables").as_object()) {
    std::string name(table.key());
    std::erase(name, '"');
    add("table", name.substr(name.rfind('.') + 1), table.value().as_array());
  }
  return offsets;
}

json::array file_stream_offsets(const Properties& config, std::string_view state) {
  json::object item;
  item["partition"].emplace_object()["filename"] = Keys(config).peek("file").value_or("");
  item["offset"].emplace_object()["position"] = newest_file_position(as_bytes(state)).value();
  return json::array(1, item);
}

}  // namespace

std::string debezium_server_name(const Properties& config) {
  const Keys keys(config);
  return keys.peek("topic.prefix").value_or(keys.peek("database.server.name").value_or(keys.peek("mongodb.name").value_or("")));
}

std::optional<json::array> source_offsets(std::string_view plugin, const Properties& config, std::string_view state) {
  if (state.empty() || plugin == "mqtt_source") return json::array();
  try {
    if (plugin == "file_source") return file_stream_offsets(config, state);
    if (plugin == "postgres_cdc_source") return postgres_capture_offsets(config, json::parse(state));
    if (plugin == "mysql_cdc_source") return mysql_capture_offsets(config, json::parse(state));
    if (plugin == "mongodb_source") return mongodb_offsets(config, json::parse(state));
    if (plugin == "postgres_source" || plugin == "mysql_source") return polling_offsets(config, json::parse(state));
    return std::nullopt;
  } catch (const std::exception&) {
    return std::nullopt;  // an earlier connector of this name had another class
  }
}

}  // namespace sluice::connect
