// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <sluice/change/table_info.hpp>

#include "connectors/lib/debezium/table_encoder.hpp"
#include "records.hpp"

namespace sluice::mongodb_source {
namespace {

// Starts with the release of Debezium that the tests compare with.
constexpr std::string_view kEnvelopeVersion = "3.6.1.Sluice";
constexpr std::string_view kKeyFields = R"({"type":"string","optional":false,"field":"id"})";
constexpr std::string_view kEnvelopeFields =
    R"({"type":"string","optional":true,"name":"io.debezium.data.Json","version":1,"field":"before"},)"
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
    R"("optional":true,"name":"event.block","version":1,"field":"transaction"})";

std::string document_text(const BsonValue& document) {
  return document.is_document() ? cdc::json_quote(extended_json(document, JsonFormat::kLegacy, ",")) : "null";
}

std::string number_or_null(const BsonValue& value) {
  return value.exists() ? std::to_string(value.number()) : "null";
}

std::string array_or_null(const BsonValue& array, std::string (*item_json)(const BsonValue&)) {
  std::string out;
  for (const BsonValue& item : array.members()) out.append(out.empty() ? "[" : ",").append(item_json(item));
  return out.empty() ? "null" : out + ']';
}

std::string update_description(const BsonValue& update) {
  if (!update.is_document()) return "null";
  const auto removed = [](const BsonValue& name) { return cdc::json_quote(name.text()); };
  const auto truncated = [](const BsonValue& array) {
    return fmt::format(R"({{"field":{},"size":{}}})", cdc::json_quote(array["field"].text()), array["newSize"].number());
  };
  const BsonValue fields = update["updatedFields"];
  return fmt::format(R"({{"removedFields":{},"updatedFields":{},"truncatedArrays":{}}})", array_or_null(update["removedFields"], removed),
                     fields.exists() ? cdc::json_quote(extended_json(fields, JsonFormat::kRelaxed)) : "null",
                     array_or_null(update["truncatedArrays"], truncated));
}

std::string source_block(const Settings& settings, const BsonValue& event, const Collection& collection, const Position& position,
                         bool ends_copy) {
  std::string_view snapshot = "false";
  std::int64_t time = event["clusterTime"].number();
  if (!position.copies.empty()) {
    snapshot = ends_copy && (position.copies.size() == 1 || position.copies[1].is_signalled) ? "last" : "true";
    if (position.copies.front().is_signalled) snapshot = "incremental";
    time = position.copy_time;
  }
  const BsonValue wall = event["wallTime"];
  const std::uint64_t ms = wall.exists() ? static_cast<std::uint64_t>(wall.number()) : std::uint64_t{seconds_of(time)} * 1000;
  return fmt::format(R"({{"version":"{}","connector":"mongodb","name":"{}","ts_ms":{},"snapshot":"{}","db":{},"sequence":null,)"
                     R"("ts_us":{},"ts_ns":{},"collection":{},"ord":{},"lsid":{},"txnNumber":{},"wallTime":{}}})",
                     kEnvelopeVersion, settings.topic_prefix, ms, snapshot, cdc::json_quote(collection.schema), ms * 1000, ms * 1'000'000,
                     cdc::json_quote(collection.name), static_cast<std::int32_t>(time), document_text(event["lsid"]),
                     number_or_null(event["txnNumber"]), number_or_null(wall));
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
    return fmt::format(R"({{"schema":{{"type":"struct","fields":[{}],"optional":false,"name":"{}{}{}.{}"}},"payload":{}}})", fields, stream,
                       stream.empty() ? "" : ".", topic, kind, payload);
  };
  const std::string id = extended_json(required_field(event, "documentKey")["_id"], JsonFormat::kRelaxed, ",");
  const OutputRecord tombstone{.topic = settings.route_by_collection ? topic : "",
                               .key = with_schema(kKeyFields, "Key", R"({"id":)" + cdc::json_quote(id) + '}')};
  std::vector<OutputRecord> records(operation == "d" && settings.tombstones ? 2 : 1, tombstone);
  records.front().payload =
      with_schema(kEnvelopeFields, "Envelope",
                  fmt::format(R"({{"before":{},"after":{},"updateDescription":{},"source":{},"op":"{}","ts_ms":{},"transaction":null}})",
                              document_text(event["fullDocumentBeforeChange"]), document_text(event["fullDocument"]),
                              update_description(event["updateDescription"]),
                              source_block(settings, event, collection, position, ends_copy), operation, now_ms));
  return records;
}

}  // namespace sluice::mongodb_source
