// SPDX-License-Identifier: Apache-2.0
#include "position.hpp"

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/debezium/signals.hpp"

namespace sluice::mongodb_source {

Position Position::decode(std::string_view state) {
  const auto unreadable = [] {
    return FatalError("mongodb.position_lost", "the stored state is not a position of mongodb_source",
                      {.hint = "If you changed `envelope`, change it back. To start over, run `sluice state reset`."});
  };
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(state);
  } catch (const RecordError&) {
    throw unreadable();
  }
  Position position{.name = std::string(root["name"].text()),
                    .token = base64_decode(root["token"].text()).value_or(""),
                    .copied_id = base64_decode(root["copied_id"].text()).value_or(""),
                    .copy_time = root["copy_time"].as_int64().value_or(0),
                    .signal_cursor = std::string(root["signal_cursor"].text()),
                    .landmarks = Landmarks::read(root["landmark"])};
  if (!BsonValue(position.token)["_data"].exists()) throw unreadable();
  for (const JsonValue copy : root["copies"]) {
    position.copies.push_back({{std::string(copy["db"].text()), std::string(copy["coll"].text())},
                               std::string(copy["uuid"].text()),
                               copy["signalled"].as_bool().value_or(false)});
  }
  return position;
}

// Only Connect's REST API reads `token_json`.
std::string Position::encode() const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("name").string(name).key("token").string(base64_encode(token)).key("token_json").string(token_json());
  json.key("copies").begin_array();
  for (const Copy& copy : copies) {
    json.begin_object().key("db").string(copy.collection.schema).key("coll").string(copy.collection.name).key("uuid").string(copy.uuid);
    if (copy.is_signalled) json.key("signalled").boolean(true);
    json.end_object();
  }
  json.end_array().key("copied_id").string(base64_encode(copied_id)).key("copy_time").number(copy_time);
  if (!signal_cursor.empty()) json.key("signal_cursor").string(signal_cursor);
  landmarks.write(json.key("landmark"));
  json.end_object();
  return out;
}

std::string Position::token_json() const {
  return extended_json(BsonValue(token), JsonFormat::kRelaxed);
}

void Position::request_copy(const Copy& copy, std::int64_t time) {
  const Collection& collection = copy.collection;
  copy_time = time;
  for (std::size_t i = 1; i < copies.size(); ++i) {
    if (copies[i].collection.schema == collection.schema && copies[i].collection.name == collection.name) return;
  }
  copies.push_back({collection, copy.uuid, true});
}

void Position::drop_excluded_copies(const Settings& settings) {
  const CollectionFilter filter(settings.debezium);
  const auto is_excluded = [&](const Copy& copy) {
    return !filter.selects(copy.collection) || (!settings.database.empty() && settings.database != copy.collection.schema) ||
           (!settings.collection.empty() && settings.collection != copy.collection.name);
  };
  if (!copies.empty() && is_excluded(copies.front())) copied_id.clear();
  std::erase_if(copies, is_excluded);
}

}  // namespace sluice::mongodb_source
