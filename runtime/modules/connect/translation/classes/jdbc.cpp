// SPDX-License-Identifier: Apache-2.0
// The JDBC connectors of Confluent, Aiven and Debezium.
#include <algorithm>

#include <fmt/format.h>

#include "runtime/modules/connect/translation/classes/classes.hpp"
#include "runtime/modules/connect/translation/classes/driver_options.hpp"
#include "runtime/modules/connect/translation/classes/jdbc_url.hpp"

namespace sluice::connect {
namespace {

constexpr std::string_view kDriverOptionReason = "Sluice reads the options of the driver only from connection.url";

boost::json::array jdbc_name_list(const std::vector<std::string>& names) {
  return boost::json::array(names.begin(), names.end());
}

void require_jdbc_utc(Keys& keys, std::string_view key) {
  keys.only(key, {"UTC", "GMT", "Etc/UTC", "Z"}, "Sluice reads and writes times without a zone as UTC");
}

// The keys that Confluent's and Aiven's sinks and sources share.
JdbcDatabase read_confluent_jdbc(Job& job) {
  Keys& keys = job.keys;
  JdbcDatabase database = read_jdbc_connection(job, "connection.user");
  keys.only("dialect.name", {"", database.is_mysql ? "MySqlDatabaseDialect" : "PostgreSqlDatabaseDialect"},
            "the dialect follows from connection.url");
  require_jdbc_utc(keys, "db.timezone");
  keys.only("date.calendar.system", {"PROLEPTIC_GREGORIAN"}, "Sluice uses the Gregorian calendar for all dates");
  for (const char* const key : {"connection.attempts", "connection.backoff.ms"}) keys.harmless(key, "Sluice reconnects until it succeeds");
  keys.ignore("connection.username", "the key for the user is connection.user");
  keys.harmless("connection.ds.*", "Sluice keeps one connection for each worker");
  keys.only("jdbc.credentials.provider.class", {"io.confluent.connect.jdbc.util.DefaultJdbcCredentialsProvider"},
            "Sluice cannot load Java classes");
  refuse_driver_options(keys, "connection.", database.is_mysql, kDriverOptionReason);
  return database;
}

bool quotes_jdbc_names(Keys& keys) {
  const bool by_aiven = keys.take_bool("sql.quote.identifiers", true);
  return keys.take_choice("quote.sql.identifiers", {"always", "never"}) == "always" && by_aiven;
}

// `row` has the options of the format table_row that differ between the classes.
void finish_jdbc_sink(Job& job, const JdbcDatabase& database, boost::json::object row, std::string_view key_mode_key) {
  Keys& keys = job.keys;
  std::string mode = keys.take_choice("insert.mode", {"insert", "upsert", "update", "multi"});
  if (mode == "multi") mode = "insert";
  if (mode != "insert" && row["key"] == "none") keys.refuse(key_mode_key, fmt::format("insert.mode = {} needs a primary key", mode));
  if (job.transforms.empty() && !job.value_converter.has_schema)
    keys.refuse("value.converter", "a JDBC sink needs values with schemas; use AvroConverter, or JsonConverter with schemas.enable");
  keys.harmless("batch.size", "Sluice sizes its own batches");
  job.plugin = database.is_mysql ? "mysql_sink" : "postgres_sink";
  job.plugin_config["mode"] = mode;
  job.plugin_config["follow_description"] = true;
  // Only an insert changes the table when it is repeated.
  job.plugin_config["store_offsets"] = mode == "insert" ? "if_allowed" : "never";
  job.plugin_config["allow_rounding"] = true;
  if (row["key"] == "record_key") job.key_format = kByteArrayConverter;  // table_row has written the key
  row["dialect"] = database.is_mysql ? "mysql" : "postgres";
  row["database"] = database.name;
  job.value_format = std::move(row);
}

void translate_confluent_jdbc_sink(Job& job) {
  Keys& keys = job.keys;
  const JdbcDatabase database = read_confluent_jdbc(job);
  const std::string key_mode = keys.take_choice("pk.mode", {"none", "kafka", "record_key", "record_value"});
  const std::vector<std::string> key_fields = keys.take_list("pk.fields");
  const bool deletes = keys.take_bool("delete.enabled", false);
  if (deletes && key_mode != "record_key") keys.refuse("delete.enabled", "deletes need pk.mode = record_key");
  if (key_mode == "kafka" && !key_fields.empty() && key_fields.size() != 3) keys.refuse("pk.fields", "pk.mode = kafka needs three names");
  const bool creates = keys.take_bool("auto.create", false);
  const bool evolves = keys.take_bool("auto.evolve", false);
  job.plugin_config["create_tables"] = creates || evolves;
  if (creates != evolves) job.plugin_config["create_scope"] = creates ? "tables" : "columns";
  for (const char* const key : {"max.retries", "retry.backoff.ms"}) keys.harmless(key, "Sluice retries until the database is available");
  keys.harmless("table.types", "Sluice writes to tables, partitioned tables and views");
  keys.harmless("trim.sensitive.log", "it affects only Connect's log");
  keys.harmless("mssql.use.merge.holdlock", "it affects only SQL Server");
  keys.only("date.timezone", {"DB_TIMEZONE", "UTC"}, "Sluice writes dates in UTC");
  keys.only("table.name.normalize", {"false"}, "use a RegexRouter to change the topic's name");
  keys.unsupported({"topics.to.tables.mapping"}, "use a RegexRouter to change the topic's name");
  keys.unsupported({"string.output.value.column.name"}, "use the transform HoistField");
  keys.only("timestamp.fields.list", {""}, "use the transform TimestampConverter");
  keys.harmless("timestamp.precision.mode", "it applies only to timestamp.fields.list");
  finish_jdbc_sink(job, database,
                   {{"type", "table_row"},
                    {"table", keys.take("table.name.format", "${topic}")},
                    {"quote_names", quotes_jdbc_names(keys)},
                    {"key", key_mode},
                    {"key_fields", jdbc_name_list(key_fields)},
                    {"include", jdbc_name_list(keys.take_list("fields.whitelist"))},
                    {"deletes", deletes},
                    {"replace.null.with.default", keys.take_bool("replace.null.with.default", true)}},
                   "pk.mode");
}

void refuse_debezium_jdbc_features(Keys& keys, const JdbcDatabase& database) {
  constexpr std::string_view kJava = "Sluice cannot load Java classes";
  for (const char* const key : {"table.naming.strategy", "collection.naming.strategy"}) {
    keys.only(key,
              {"io.debezium.connector.jdbc.naming.DefaultTableNamingStrategy", "io.debezium.sink.naming.DefaultCollectionNamingStrategy"},
              kJava);
  }
  keys.only("column.naming.strategy",
            {"io.debezium.connector.jdbc.naming.DefaultColumnNamingStrategy", "io.debezium.sink.naming.DefaultColumnNamingStrategy"},
            kJava);
  keys.unsupported({"cloud.events.schema.name.pattern"}, "Sluice does not unwrap CloudEvents");
  keys.unsupported({"keyed.message.batch.mode"}, "Sluice forms its own batches");
  keys.unsupported({"hibernate.default_schema", "hibernate.default_catalog"}, "name the schema in collection.name.format");
  require_jdbc_utc(keys, "hibernate.jdbc.time_zone");
  refuse_driver_options(keys, "hibernate.connection.", database.is_mysql, kDriverOptionReason);
}

void translate_debezium_jdbc_sink(Job& job) {
  Keys& keys = job.keys;
  const JdbcDatabase database = read_jdbc_connection(job, "connection.username");
  const std::string key_mode = keys.take_choice("primary.key.mode", {"none", "kafka", "record_key", "record_value"});
  const std::vector<std::string> key_fields = keys.take_list("primary.key.fields");
  const bool deletes = keys.take_bool("delete.enabled", false);
  if (deletes && !key_mode.starts_with("record_")) keys.refuse("delete.enabled", "deletes need a primary key from the record");
  job.plugin_config["create_tables"] = keys.take_choice("schema.evolution", {"none", "basic"}) == "basic";
  for (const char* const key : {"use.time.zone", "database.time_zone"}) require_jdbc_utc(keys, key);
  keys.only("truncate.enabled", {"false"}, "Sluice's mirror applies truncates; see the cdc mode of its SQL sinks");
  keys.only("use.reduction.buffer", {"false", "true"}, "the value must be true or false");
  keys.only("collection.table.format", {"${table}"}, "use collection.name.format");
  for (const char* const key : {"connection.pool.*", "connection.provider", "connection.restart.on.errors", "flush.*"})
    keys.harmless(key, "Sluice keeps one connection for each worker, and retries until the database is available");
  keys.harmless("dialect.postgres.unnest.insert.enabled", "Sluice chooses its own statements");
  keys.harmless("dialect.sqlserver.*", "it affects only SQL Server");
  refuse_debezium_jdbc_features(keys, database);
  const std::string older_table = keys.take("table.name.format", "${topic}");
  finish_jdbc_sink(job, database,
                   {{"type", "table_row"},
                    {"style", "debezium"},
                    {"table", keys.take("collection.name.format", older_table)},
                    {"quote_names", keys.take_bool("quote.identifiers", false)},
                    {"key", key_mode},
                    {"key_fields", jdbc_name_list(key_mode == "kafka" ? std::vector<std::string>() : key_fields)},
                    {"include", jdbc_name_list(keys.take_list("field.include.list"))},
                    {"exclude", jdbc_name_list(keys.take_list("field.exclude.list"))},
                    {"deletes", deletes},
                    {"replace.null.with.default", false}},
                   "primary.key.mode");
}

std::string postgres_jdbc_name(std::string_view name) {
  std::string out = "\"";
  for (const char c : name) out.append(c == '"' ? 2 : 1, c);
  return out + '"';
}

void read_jdbc_tables(Job& job, const JdbcDatabase& database) {
  Keys& keys = job.keys;
  const std::string prefix = keys.take("topic.prefix", "");
  const std::vector<std::string> listed = keys.take_list("table.whitelist");
  const std::string query = keys.take("query", "");
  if (!query.empty()) {
    if (!listed.empty()) keys.refuse("query", "set either query or table.whitelist");
    job.plugin_config["query"] = query;
    job.streams.push_back(stream_entry(keys, "topic.prefix", prefix));
  } else if (listed.empty()) {
    keys.refuse("table.whitelist", "Sluice does not search for tables; list them here");
  }
  keys.only("catalog.pattern", {"", database.name}, "the tables must be in the database of connection.url");
  const std::vector<std::string> types = keys.take_list("table.types");
  if (query.empty() && !types.empty() && std::ranges::count(types, "TABLE") == 0)
    keys.refuse("table.types", "Sluice does not filter by type; remove this key, and list only what to read in table.whitelist");
  // MySQL has no schemas.
  const std::string default_schema = keys.take("schema.pattern", "");
  if (!database.is_mysql && default_schema.contains('%')) keys.refuse("schema.pattern", "name one schema, without a wildcard");
  boost::json::array tables;
  for (std::string entry : listed) {
    std::erase_if(entry, [&](char c) { return c == (database.is_mysql ? '`' : '"'); });
    const std::size_t dot = entry.rfind('.');
    const std::string name = entry.substr(dot + 1);
    const std::string schema = dot != std::string::npos ? entry.substr(0, dot) : database.is_mysql ? "" : default_schema;
    if (database.is_mysql ? !schema.empty() && schema != database.name : schema.contains('.'))
      keys.refuse("table.whitelist", "write TABLE or SCHEMA.TABLE, in the database of connection.url");
    if (!database.is_mysql && !default_schema.empty() && schema != default_schema)
      keys.refuse("schema.pattern", "it excludes a table of table.whitelist; remove this key or that table");
    tables.emplace_back(database.is_mysql ? name : (schema.empty() ? "" : postgres_jdbc_name(schema) + '.') + postgres_jdbc_name(name));
    const boost::json::value stream = stream_entry(keys, "table.whitelist", prefix + name);
    if (std::ranges::count(job.streams, stream) > 0) keys.refuse("table.whitelist", "two tables have the same name; use two connectors");
    job.streams.push_back(stream);
  }
  if (!tables.empty()) job.plugin_config["tables"] = std::move(tables);
}

void read_jdbc_cursor(Job& job, const JdbcDatabase& database) {
  Keys& keys = job.keys;
  if (!keys.has("mode")) keys.refuse("mode", "a mode is required");
  const std::string mode = keys.take_choice("mode", {"bulk", "incrementing", "timestamp", "timestamp+incrementing"});
  const bool folds = !quotes_jdbc_names(keys) && !database.is_mysql;
  boost::json::array columns;
  for (const std::string_view kind : {"timestamp", "incrementing"}) {
    const std::string key = fmt::format("{}.column.name", kind);
    if (!mode.contains(kind)) {
      keys.harmless(key, "this mode does not use it");
      continue;
    }
    std::string name = keys.require(key);
    if (name.contains(',')) keys.refuse(key, "name one column; a view or query can combine several with COALESCE");
    for (char& c : name) c = folds && c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    columns.emplace_back(name);
  }
  if (columns.empty()) {
    job.plugin_config["read_all"] = true;
  } else {
    job.plugin_config["cursor_columns"] = std::move(columns);
  }
  const std::int64_t delay = keys.take_integer("timestamp.delay.interval.ms", 0, 365 * 86'400'000LL).value_or(0);
  if (!mode.contains("timestamp")) return;
  job.plugin_config["cursor_time_zone"] = "UTC";
  if (delay > 0) job.plugin_config["cursor_delay"] = milliseconds_text(delay);
}

void translate_jdbc_source(Job& job) {
  Keys& keys = job.keys;
  const JdbcDatabase database = read_confluent_jdbc(job);
  job.plugin = database.is_mysql ? "mysql_source" : "postgres_source";
  job.value_format = json_converter(/*schemas_enable=*/true);
  job.plugin_config["row_format"] = "connect";
  read_jdbc_tables(job, database);
  read_jdbc_cursor(job, database);
  job.plugin_config["poll_interval"] = milliseconds_text(keys.take_integer("poll.interval.ms", 0, 86'400'000).value_or(5000));
  if (database.zero_dates_as_null) job.plugin_config["zero_dates_as_null"] = true;
  if (database.is_mysql) {
    keys.harmless("numeric.*", "it does not apply to MySQL's DECIMAL");
  } else {
    const bool by_precision = keys.take_bool("numeric.precision.mapping", false) && !keys.has("numeric.mapping");
    const std::string mapping = keys.take_choice("numeric.mapping", {"none", "precision_only", "best_fit", "best_fit_eager_double"});
    job.plugin_config["numeric_mapping"] = by_precision ? "precision_only" : mapping;
  }
  keys.harmless("validate.non.null", "Sluice shows a warning for a cursor column that allows NULL");
  for (const char* const key : {"batch.max.rows", "max.buffer.size", "poll.linger.ms"}) keys.harmless(key, "Sluice sizes its own batches");
  for (const char* const key : {"table.poll.interval.ms", "table.monitoring.startup.polling.limit.ms"})
    keys.harmless(key, "Sluice reads the listed tables or views, and waits for a missing one");
  keys.harmless("query.retry.attempts", "Sluice retries until the database is available");
  keys.only("timestamp.granularity", {"connect_logical"}, "Sluice writes timestamps as Connect's Timestamp");
  keys.only("transaction.isolation.mode", {"DEFAULT", "READ_COMMITTED"}, "Sluice reads committed rows");
  for (const char* const key : {"timestamp.initial", "timestamp.initial.ms"})
    keys.only(key, {"0"}, "Sluice starts with the oldest row; put the condition in a view or query");
  keys.only("incrementing.initial", {"-1"}, "Sluice starts with the lowest value; put the condition in a view or query");
  for (const char* const key : {"table.blacklist", "table.include.list", "table.exclude.list"})
    keys.only(key, {""}, "Sluice does not search for tables; list them in table.whitelist");
  keys.only("query.suffix", {""}, "Sluice writes the end of its queries itself");
  keys.unsupported({"timestamp.columns.mapping", "incrementing.column.mapping"},
                   "all tables need the same columns; use several connectors");
  keys.unsupported({"query.masked"}, "write the statement in `query`");
}

}  // namespace

std::vector<ConnectorClass> jdbc_classes() {
  return {{.names = {"io.confluent.connect.jdbc.JdbcSinkConnector", "io.aiven.connect.jdbc.JdbcSinkConnector"},
           .translate = translate_confluent_jdbc_sink},
          {.names = {"io.debezium.connector.jdbc.JdbcSinkConnector"}, .translate = translate_debezium_jdbc_sink},
          {.names = {"io.confluent.connect.jdbc.JdbcSourceConnector", "io.aiven.connect.jdbc.JdbcSourceConnector"},
           .is_source = true,
           .translate = translate_jdbc_source}};
}

}  // namespace sluice::connect
