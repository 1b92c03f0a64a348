// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/debezium/table_encoder.hpp"
#include "records.hpp"

namespace sluice::mongodb_source {
namespace {

// Starts with the release of Debezium that the tests compare with.
constexpr std::string_view kEnvelopeVersion = "3.6.1.Sluice";
constexpr std::string_view kKeyFields = R"([{"type":"string","optional":false,"field":"id"}])";
constexpr std::string_view kEnvelopeFields =
    R"([{"type":"string","optional":true,"name":"io.debezium.data.Json","version":1,"field":"before"},)"
    R"({"type":"string","optional":true,"name":"io.debezium.data.Json","version":1,"field":"after"},)"
    R"({"type":"struct","fields":[{"type":"array","items":{"type":"string","optional":false},"optional":true,"field":"removedFields"},)"
    R"({"type":"string","optional":true,"name":"io.debezium.data.Json","version":1,"field":"updatedFields"},)"
    R"({"type":"array","items":{"type":"struct","fields":[)"
    R"({"type":"string","optional":false,"field":"field"},{"type":"int32","optional":false,"field":"size"}],"optional":false,)"
    R"("name":"io.debezium.connector.mongodb.changestream.truncatedarray","version":1},"optional":true,"field":"truncatedArrays"}],)"
    R"("optional":true,"name":"io.debezium.connector.mongodb.changestream.updatedescription","version":1,"field":"updateDescription"},)"
    R"({"type":"struct","fields":[)"
    R"({"type":"string","optional":false,"field":"version"},{"type":"string","optional":false,"field":"connector"},)"
    R"({"type":"string","optional":false,"field":"name"},{"type":"int64","optional":false,"field":"ts_ms"},)"
    R"({"type":"string","optional":true,"name":"io.debezium.data.Enum","version":1,"parameters":{"allowed":)"
    R"("true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"},"default":"false","field":"snapshot"},)"
    R"({"type":"string","optional":false,"field":"db"},{"type":"string","optional":true,"field":"sequence"},)"
    R"({"type":"int64","optional":true,"field":"ts_us"},{"type":"int64","optional":true,"field":"ts_ns"},)"
    R"({"type":"string","optional":false,"field":"collection"},{"type":"int32","optional":false,"field":"ord"},)"
    R"({"type":"string","optional":true,"field":"lsid"},{"type":"int64","optional":true,"field":"txnNumber"},)"
    R"({"type":"int64","optional":true,"field":"wallTime"}],)"
    R"("optional":false,"name":"io.debezium.connector.mongo.Source","version":1,"field":"source"},)"
    R"({"type":"string","optional":true,"field":"op"},{"type":"int64","optional":true,"field":"ts_ms"},)"
    R"({"type":"struct","fields":[{"type":"string","optional":false,"field":"id"},)"
    R"({"type":"int64","optional":false,"field":"total_order"},{"type":"int64","optional":false,"field":"data_collection_order"}],)"
    R"("optional":true,"name":"event.block","version":1,"field":"transaction"}])";

void write_document_text(const BsonValue& document, JsonWriter& json) {
  document.is_document() ? json.string(extended_json(document, JsonFormat::kLegacy, Commas::kBare)) : json.null();
}

void write_number_or_null(const BsonValue& value, JsonWriter& json) {
  value.exists() ? json.number(value.number()) : json.null();
}

void write_array_or_null(const BsonValue& array, void (*write_item)(const BsonValue&, JsonWriter&), JsonWriter& json) {
  const std::vector<BsonValue> items = array.members();
  if (items.empty()) {
    json.null();
    return;
  }
  json.begin_array();
  for (const BsonValue& item : items) write_item(item, json);
  json.end_array();
}

void write_update_description(const BsonValue& update, JsonWriter& json) {
  if (!update.is_document()) {
    json.null();
    return;
  }
  const auto removed = [](const BsonValue& name, JsonWriter& item) { item.string(name.text()); };
  const auto truncated = [](const BsonValue& array, JsonWriter& item) {
    item.begin_object().key("field").string(array["field"].text()).key("size").number(array["newSize"].number()).end_object();
  };
  json.begin_object();
  write_array_or_null(update["removedFields"], removed, json.raw_key(R"("removedFields")"));
  const BsonValue fields = update["updatedFields"];
  json.raw_key(R"("updatedFields")");
  fields.exists() ? json.string(extended_json(fields, JsonFormat::kRelaxed)) : json.null();
  write_array_or_null(update["truncatedArrays"], truncated, json.raw_key(R"("truncatedArrays")"));
  json.end_object();
}

void write_source_block(const Settings& settings, const BsonValue& event, const Collection& collection, const Position& position,
                        bool ends_copy, JsonWriter& json) {
  std::string_view snapshot = "false";
  std::int64_t time = event["clusterTime"].number();
  if (!position.copies.empty()) {
    snapshot = ends_copy && (position.copies.size() == 1 || position.copies[1].is_signalled) ? "last" : "true";
    if (position.copies.front().is_signalled) snapshot = "incremental";
    time = position.copy_time;
  }
  const BsonValue wall = event["wallTime"];
  const std::uint64_t ms = wall.exists() ? static_cast<std::uint64_t>(wall.number()) : std::uint64_t{seconds_of(time)} * 1000;
  json.begin_object().raw_key(R"("version")").string(kEnvelopeVersion).raw_members(R"({"connector":"mongodb"})");
  json.raw_key(R"("name")").string(settings.topic_prefix).raw_key(R"("ts_ms")").number(ms).raw_key(R"("snapshot")").string(snapshot);
  json.raw_key(R"("db")").string(collection.schema).raw_members(R"({"sequence":null})");
  json.raw_key(R"("ts_us")").number(ms * 1000).raw_key(R"("ts_ns")").number(ms * 1'000'000);
  json.raw_key(R"("collection")").string(collection.name).raw_key(R"("ord")").number(static_cast<std::int32_t>(time));
  write_document_text(event["lsid"], json.raw_key(R"("lsid")"));
  write_number_or_null(event["txnNumber"], json.raw_key(R"("txnNumber")"));
  write_number_or_null(wall, json.raw_key(R"("wallTime")"));
  json.end_object();
}

// Empty for the events that Debezium leaves out, such as drop and rename.
std::string_view operation_code(std::string_view type) {
  if (type == "insert") return "c";
  if (type == "update" || type == "replace") return "u";
  return type == "delete" ? "d" : "";
}

}  // namespace

std::vector<OutputRecord> debezium_records(const Settings& settings, const BsonValue& event, const Position& position, bool ends_copy,
                                           std::int64_t now_ms) {
  const std::string_view operation = position.copies.empty() ? operation_code(required_field(event, "operationType").text()) : "r";
  if (operation.empty()) return {};
  const BsonValue name = required_field(event, "ns");
  const Collection collection{std::string(name["db"].text()), std::string(name["coll"].text())};
  const std::string topic = debezium::topic_of(settings.capture(), collection);
  const auto with_schema = [&](std::string_view fields, std::string_view kind, std::string payload) {
    if (!settings.connect_schemas) return payload;
    const std::string& stream = settings.debezium.stream;
    std::string out;
    JsonWriter json(out, JsonWriter::Text::kUnchecked);
    json.begin_object().raw_key(R"("schema")").begin_object().raw_members(R"({"type":"struct"})").raw_key(R"("fields")").raw(fields);
    json.raw_members(R"({"optional":false})").raw_key(R"("name")");
    json.string(fmt::format("{}{}{}.{}", stream, stream.empty() ? "" : ".", topic, kind)).end_object();
    json.raw_key(R"("payload")").raw(payload).end_object();
    return out;
  };
  const std::string id = extended_json(required_field(event, "documentKey")["_id"], JsonFormat::kRelaxed, Commas::kBare);
  std::string key;
  JsonWriter(key, JsonWriter::Text::kUnchecked).begin_object().raw_key(R"("id")").string(id).end_object();
  const OutputRecord tombstone{.topic = settings.route_by_collection ? topic : "", .key = with_schema(kKeyFields, "Key", std::move(key))};
  std::vector<OutputRecord> records(operation == "d" && settings.tombstones ? 2 : 1, tombstone);
  std::string envelope;
  JsonWriter json(envelope, JsonWriter::Text::kUnchecked);
  json.begin_object();
  write_document_text(event["fullDocumentBeforeChange"], json.raw_key(R"("before")"));
  write_document_text(event["fullDocument"], json.raw_key(R"("after")"));
  write_update_description(event["updateDescription"], json.raw_key(R"("updateDescription")"));
  write_source_block(settings, event, collection, position, ends_copy, json.raw_key(R"("source")"));
  json.raw_key(R"("op")").string(operation).raw_key(R"("ts_ms")").number(now_ms).raw_members(R"({"transaction":null})").end_object();
  records.front().payload = with_schema(kEnvelopeFields, "Envelope", std::move(envelope));
  return records;
}

}  // namespace sluice::mongodb_source
