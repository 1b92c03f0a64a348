// SPDX-License-Identifier: Apache-2.0
#include "records.hpp"

#include <fmt/format.h>

#include <sluice/json_writer.hpp>
#include <sluice/topic_name.hpp>

namespace sluice::mongodb_source {
namespace {

std::string as_record_text(const Settings& settings, std::string json) {
  if (!settings.connect_schemas) return json;
  std::string out;
  JsonWriter record(out, JsonWriter::Text::kUnchecked);
  record.begin_object().raw_members(R"({"schema":{"type":"string","optional":false}})").raw_key(R"("payload")").string(json).end_object();
  return out;
}

}  // namespace

BsonValue required_field(const BsonValue& event, const char* name) {
  const BsonValue field = event[name];
  if (!field.exists())
    throw ConfigError("/pipeline", fmt::format("a change event lacks the field {}", name), "Keep that field in `pipeline`.");
  return field;
}

std::vector<OutputRecord> change_records(const Settings& settings, const BsonValue& event) {
  const auto text = [&](const BsonValue& value) { return as_record_text(settings, extended_json(value, settings.json_format)); };
  const BsonValue key = event["documentKey"];
  const BsonValue value = settings.envelope == Envelope::kDocument ? event["fullDocument"] : event;
  // A lookup gives null if the document has been deleted since, and that delete has its own event.
  if (value.exists() ? !value.is_document() : !settings.tombstones) return {};
  std::vector<OutputRecord> records(1);
  OutputRecord& record = records.front();
  record.key = key.exists() ? text(key) : text(BsonValue(required_field(event, "_id").wrapped("_id")));
  if (value.exists()) record.payload = text(value);
  if (settings.route_by_collection) {
    const BsonValue name = required_field(event, "ns");
    const std::string_view collection = name["coll"].text();
    record.topic = to_topic_name(fmt::format("{}{}{}", required_field(name, "db").text(), collection.empty() ? "" : ".", collection));
  }
  return records;
}

OutputRecord token_heartbeat(const Settings& settings, const Position& position) {
  OutputRecord record{.key = as_record_text(settings, position.token_json()), .is_heartbeat = true};
  if (settings.connect_schemas) record.payload = R"({"schema":{"type":"bytes","optional":true},"payload":null})";
  return record;
}

}  // namespace sluice::mongodb_source
