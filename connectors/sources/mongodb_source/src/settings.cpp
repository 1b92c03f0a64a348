// SPDX-License-Identifier: Apache-2.0
#include "settings.hpp"

#include <sluice/json_document.hpp>
#include <sluice/topic_name.hpp>

#include "collection_filter.hpp"
#include "tables/table_settings.hpp"

namespace sluice::mongodb_source {

void DebeziumOptions::bind(Binding<DebeziumOptions>& b) {
  const auto list = [&](const char* name, std::vector<std::string> DebeziumOptions::* member, const char* description) {
    b.optional(name, member, {}, {.min = 0, .max = 1000}, description);
  };
  b.optional("stream", &DebeziumOptions::stream, "", "First part of `topic_prefix`, if it is the stream's name. Topic names then omit it.");
  list("database_include_list", &DebeziumOptions::included_databases, "Regular expressions for the databases to capture.");
  list("database_exclude_list", &DebeziumOptions::excluded_databases, "Regular expressions for the databases to leave out.");
  list("collection_include_list", &DebeziumOptions::included_collections,
       "Regular expressions for the `DATABASE.COLLECTION` names to capture.");
  list("collection_exclude_list", &DebeziumOptions::excluded_collections,
       "Regular expressions for the `DATABASE.COLLECTION` names to leave out.");
  b.optional("signal_data_collection", &DebeziumOptions::signal_collection, "",
             "`DATABASE.COLLECTION` whose inserted documents request snapshots.");
  b.optional("signal_kafka_topic", &DebeziumOptions::signal_topic, "", "Kafka name of a topic whose records request snapshots.");
}

void Settings::bind(Binding<Settings>& b) {
  using namespace std::chrono_literals;
  b.required("url", &Settings::url, "Connection string, starting with `mongodb://` or `mongodb+srv://`.");
  b.optional("username", &Settings::username, "", "User name. Overrides the one in `url`.");
  b.optional("password", &Settings::password, Secret(), "Password. Overrides the one in `url`.");
  b.optional("auth_source", &Settings::auth_source, "", "Database that defines the user. Overrides `authSource` in `url`.");
  b.optional("database", &Settings::database, "", {.max = 63},
             "Database to read. A mirror defaults to the one in `url`. Otherwise, empty reads all but `admin`, `config` and `local`.");
  b.optional("collection", &Settings::collection, "", {.max = 255}, "Collection to read. Empty reads all of the database.");
  bind_table_settings(b);
  b.optional("pipeline", &Settings::pipeline, "[]", {.max = 1 << 20},
             "Aggregation stages that filter or change the events, as an array in Extended JSON.");
  b.optional("snapshot", &Settings::snapshot, true, "On the first run, copy the existing documents before the changes.");
  b.optional("full_document", &Settings::full_document, Image::kLookup, "How an update's event gets the whole document.");
  b.optional("pre_image", &Settings::pre_image, Image::kOff,
             "Whether an event has the document from before the change. It cannot be `lookup`.");
  b.optional("envelope", &Settings::envelope, Envelope::kChange,
             "Write MongoDB's change event, only its document, Debezium's event, or the rows of a mirror. A job with a table sink chooses "
             "`sluice`.");
  b.optional("json_format", &Settings::json_format, JsonFormat::kRelaxed,
             "How JSON represents BSON's types. A job's mirror defaults to `simplified`. Debezium's envelope ignores it.");
  b.optional("tombstones", &Settings::tombstones, true, "Write a tombstone for each delete, except with the envelope `change`.");
  b.optional("route_by_collection", &Settings::route_by_collection, false, "Write each collection to a topic named `DATABASE.COLLECTION`.");
  b.optional("connect_schemas", &Settings::connect_schemas, false, "Wrap keys and values in Kafka Connect's `schema` and `payload`.");
  b.optional("topic_prefix", &Settings::topic_prefix, "",
             "Debezium's name of the source, which starts its topic names. Only for that envelope.");
  b.optional("position_name", &Settings::position_name, "",
             "Label of the stored position. Changing it discards the position, and the source starts over.");
  b.optional("heartbeat_interval", &Settings::heartbeat_interval, 0s, {0s, 24h},
             "How often to write a heartbeat record to the second `[[streams]]` entry. 0 writes none.");
  b.optional("timeout", &Settings::timeout, 1min, {1s, 1h}, "Longest wait for one response. `socketTimeoutMS` in `url` overrides it.");
  b.section("debezium", &Settings::debezium, "Options of the envelope `debezium`.");
  b.section("tls", &Settings::tls, "TLS settings. A file here, `tls=true` in the URL and `mongodb+srv` each imply `enabled`.");
  bind_connect(b, &Settings::connect);
}

void Settings::validate() const {
  using namespace std::string_view_literals;
  (void)uri();
  (void)stages();
  (void)CollectionFilter(debezium);
  if (database.find_first_of("/\\. \"$\0"sv) != std::string::npos)
    throw ConfigError("/database", R"(a database name has no space or any of /\."$)");
  if (collection.find_first_of("$\0"sv) != std::string::npos)
    throw ConfigError("/collection", "a collection's name cannot contain $ or NUL");
  validate_table_settings(*this);
  if (database.empty() && !collection.empty() && !sends_tables()) throw ConfigError("/collection", "`collection` needs `database`");
  if (pre_image == Image::kLookup)
    throw ConfigError("/pre_image", "an earlier document cannot be looked up", "Use when_available or required.");
  if (envelope == Envelope::kDocument && full_document != Image::kLookup && full_document != Image::kRequired)
    throw ConfigError("/full_document", "the envelope `document` would miss updates", "Use lookup or required.");
  if (!is_debezium() && (!topic_prefix.empty() || debezium != DebeziumOptions()))
    throw ConfigError("/envelope", R"(`topic_prefix` and the table `debezium` need envelope = "debezium")");
  if (is_debezium() && !is_topic_name(topic_prefix))
    throw ConfigError("/topic_prefix", "Debezium's envelope needs a `topic_prefix` of letters, digits, dots, hyphens and underscores");
  if (!debezium.stream.empty() && !(topic_prefix + '.').starts_with(debezium.stream + '.'))
    throw ConfigError("/debezium/stream", "`debezium.stream` must be the first part of `topic_prefix`");
}

mongodb::Uri Settings::uri() const {
  mongodb::Uri made = mongodb::make_uri({url, username, password, tls, timeout});
  if (!auth_source.empty()) mongoc_uri_set_auth_source(made.get(), auth_source.c_str());
  return made;
}

std::vector<Bson> Settings::stages() const {
  const auto invalid = [](const std::string& reason) {
    return ConfigError("/pipeline", "`pipeline` is not valid: " + reason,
                       R"(Write an array such as [{"$match": {"operationType": "insert"}}].)");
  };
  JsonDocument document;
  JsonValue array;
  try {
    array = document.parse(pipeline);
  } catch (const RecordError& error) {
    throw invalid(error.what());
  }
  if (array.kind() != JsonKind::kArray) throw invalid("it is not an array");
  std::vector<Bson> parsed;
  for (const JsonValue stage : array) {
    if (stage.kind() != JsonKind::kObject) throw invalid("a stage is not an object");
    std::string text;
    stage.append_json(text);
    bson_error_t error{};
    parsed.emplace_back(bson_new_from_json(reinterpret_cast<const std::uint8_t*>(text.data()), std::ssize(text), &error));
    if (parsed.back().get() == nullptr) throw invalid(error.message);
  }
  return parsed;
}

cdc::CaptureSettings Settings::capture() const {
  cdc::CaptureSettings shared;
  shared.topic_prefix = topic_prefix;
  shared.debezium = {.schemas = connect_schemas,
                     .stream = debezium.stream,
                     .signal_topic = debezium.signal_topic,
                     .heartbeat_interval = heartbeat_interval};
  return shared;
}

}  // namespace sluice::mongodb_source
