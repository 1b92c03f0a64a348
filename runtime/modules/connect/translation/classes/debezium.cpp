// SPDX-License-Identifier: Apache-2.0
// Debezium's connectors for PostgreSQL and MySQL, on postgres_cdc_source and mysql_cdc_source.
#include <strings.h>

#include <fmt/format.h>

#include "runtime/modules/connect/translation/classes/classes.hpp"
#include "runtime/modules/connect/translation/classes/debezium_common.hpp"
#include "runtime/modules/connect/translation/classes/driver_options.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {
namespace {

constexpr std::int64_t kDebeziumPortMax = 65'535;
constexpr std::size_t kDebeziumNameBytesMax = 63;

std::string require_debezium_value(Keys& keys, std::string_view key) {
  std::string value = keys.take_verbatim(key).value_or("");
  if (value.empty()) keys.refuse(key, "a value is required");
  return value;
}

void translate_debezium_login(Job& job) {
  job.plugin_config["username"] = require_debezium_value(job.keys, "database.user");
  if (const auto password = job.keys.take_verbatim("database.password")) job.plugin_config["password"] = *password;
}

// Call it after the class has used its own keys.
void refuse_debezium_driver_options(Keys& keys, bool is_mysql) {
  for (const char* prefix : {"database.", "driver."})
    refuse_driver_options(keys, prefix, is_mysql, "Sluice has no JDBC driver, and no equivalent of this option");
}

void translate_debezium_postgres_connection(Job& job) {
  Keys& keys = job.keys;
  std::string connection;
  const auto add = [&](std::string_view name, std::string_view key, bool is_required) {
    const std::string value = keys.take_embedded(key).value_or("");
    if (!value.empty()) add_libpq_option(connection, name, value);
    if (value.empty() && is_required) keys.refuse(key, "a value is required");
  };
  add("host", "database.hostname", /*is_required=*/true);
  add_libpq_option(connection, "port",
                   has_reference(keys.peek("database.port").value_or(""))
                       ? *keys.take_embedded("database.port")
                       : std::to_string(keys.take_integer("database.port", 1, kDebeziumPortMax).value_or(5432)));
  add("dbname", "database.dbname", /*is_required=*/true);
  if (keys.has("database.sslmode"))
    add_libpq_option(connection, "sslmode",
                     keys.take_choice("database.sslmode", {"prefer", "disable", "allow", "require", "verify-ca", "verify-full"}));
  for (const char* name : {"sslrootcert", "sslcert", "sslkey", "sslpassword"})
    add(name, fmt::format("database.{}", name), /*is_required=*/false);
  job.plugin_config["connection"] = connection;
  translate_debezium_login(job);
  for (const char* key : {"database.include.list", "database.exclude.list", "database.whitelist", "database.blacklist"})
    keys.ignore(key, "a PostgreSQL connector captures the database in database.dbname");
  for (const char* key : {"binlog.*", "gtid.*", "connect.keep.alive*", "connect.timeout.ms", "include.query", "enable.time.adjuster",
                          "database.allowPublicKeyRetrieval", "database.serverTimezone", "database.connectionTimeZone"})
    keys.ignore(key, "it is for MySQL");
}

// Debezium creates a publication only for pgoutput, which is not its default plugin.
bool debezium_uses_publication(Keys& keys) {
  return strcasecmp(keys.take("plugin.name", "decoderbufs").c_str(), "pgoutput") == 0;
}

// A publication FOR ALL TABLES makes PostgreSQL reject updates and deletes on every table without a replica identity.
std::string debezium_publication_mode(Keys& keys) {
  constexpr std::string_view kKey = "publication.autocreate.mode";
  std::string mode = keys.take_choice(kKey, {"all_tables", "filtered", "disabled", "no_tables"});
  if (debezium_uses_publication(keys) || mode != "all_tables") return mode;
  keys.ignore(kKey, "it is for plugin.name=pgoutput; Sluice publishes only the captured tables");
  return "filtered";
}

void translate_debezium_publication(Job& job) {
  Keys& keys = job.keys;
  const std::string slot = keys.take("slot.name", "debezium");
  if (slot.empty() || slot.size() > kDebeziumNameBytesMax ||
      slot.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
    keys.refuse("slot.name", "a slot's name has 1 to 63 lower-case letters, digits and underscores");
  job.plugin_config["slot"] = slot;
  if (keys.take_bool("slot.failover", false)) job.plugin_config["failover_slot"] = true;
  // Debezium does not quote the name, so PostgreSQL folds it.
  std::string publication = keys.take("publication.name", "dbz_publication");
  for (char& c : publication) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (publication.empty() || publication.size() > kDebeziumNameBytesMax)
    keys.refuse("publication.name", "the name must have 1 to 63 bytes");
  job.plugin_config["publication"] = publication;

  const std::string mode = debezium_publication_mode(keys);
  boost::json::object& options = subtable(job.plugin_config, "debezium");
  options["publication_autocreate_mode"] = mode;
  options["publish_via_partition_root"] = keys.take_bool("publish.via.partition.root", false);
  const bool lists_tables = options.contains("table_include_list");
  if (!lists_tables) {
    boost::json::value& excluded = options["table_exclude_list"];
    (excluded.is_array() ? excluded.get_array() : excluded.emplace_array()).emplace_back(R"(.*\.spatial_ref_sys)");  // PostGIS's
  }
  // Otherwise the publication decides, and a table outside it is no fault.
  if (lists_tables || mode == "filtered") job.plugin_config["tables"] = boost::json::array{"*.*"};
}

void translate_debezium_postgres(Job& job) {
  Keys& keys = job.keys;
  job.plugin = "postgres_cdc_source";
  translate_debezium_postgres_connection(job);
  translate_debezium_capture(job, "schema");
  translate_debezium_publication(job);
  keys.harmless("include.schema.changes", "Debezium writes no schema changes for PostgreSQL");
  keys.harmless("database.server.id", "Debezium ignores it for PostgreSQL");
  for (const char* key :
       {"slot.max.retries", "slot.retry.delay.ms", "status.update.interval.ms", "lsn.flush.timeout.*", "schema.refresh.mode"})
    keys.harmless(key, "it tunes Debezium's own reading and reporting");
  if (keys.take_bool("slot.drop.on.stop", false))
    job.warnings.emplace_back("slot.drop.on.stop: Sluice keeps the slot, which retains WAL; drop it when you delete the connector");
  keys.only("flush.lsn.source", {"true"}, "Sluice confirms every position that it has stored");
  keys.only("lsn.flush.mode", {"connector", "connector_and_driver"}, "Sluice confirms every position that it has stored");
  keys.only("xmin.fetch.interval.ms", {"0"}, "source.xmin is always null");
  keys.only("money.fraction.digits", {"2"}, "money has two fraction digits");
  keys.only("include.unknown.datatypes", {"false"}, "Sluice writes a value of an unknown type as a string, not as bytes");
  keys.refuse_if_set("replica.identity.autoset.values", "Sluice does not alter tables; run ALTER TABLE ... REPLICA IDENTITY");
  keys.unsupported({"message.prefix.include.list"}, "Sluice writes no logical decoding messages");
  keys.unsupported({"slot.stream.params"}, "Sluice always uses pgoutput; select the tables with table.include.list");
  refuse_debezium_driver_options(keys, /*is_mysql=*/false);
}

void translate_debezium_mysql_tls(Job& job) {
  Keys& keys = job.keys;
  const std::string mode = keys.take_choice(
      "database.ssl.mode", {"preferred", "disabled", "disable", "required", "verify_ca", "verify_identity", "verify-ca", "verify-full"});
  if (mode.starts_with("disable")) {
    subtable(job.plugin_config, "tls")["mode"] = "disabled";
  } else if (mode != "preferred") {
    subtable(job.plugin_config, "tls")["enabled"] = true;
    job.warnings.emplace_back("database.ssl.mode: the server's certificate and host name are verified with the system's CAs");
  }
  keys.unsupported({"database.ssl.keystore", "database.ssl.truststore"},
                   "Sluice reads no Java key store; remove the key, and set PEM files in `tls` after the import");
}

void translate_debezium_mysql(Job& job) {
  Keys& keys = job.keys;
  job.plugin = "mysql_cdc_source";
  job.plugin_config["host"] = require_debezium_value(keys, "database.hostname");
  job.plugin_config["port"] = keys.take_integer("database.port", 1, kDebeziumPortMax).value_or(3306);
  translate_debezium_login(job);
  // Debezium has no default database, and every user may enter this one.
  job.plugin_config["database"] = "information_schema";
  job.plugin_config["tables"] = boost::json::array{"*.*"};
  translate_debezium_mysql_tls(job);
  translate_debezium_capture(job, "database");
  if (keys.take_bool("include.schema.changes", true))
    job.warnings.emplace_back("include.schema.changes: Sluice writes no schema change topic; set it to false if nothing reads that topic");
  const std::string locking =
      keys.take_choice("snapshot.locking.mode", {"minimal", "extended", "none", "minimal_percona", "minimal_percona_no_table_locks"});
  job.plugin_config["global_read_lock"] = locking == "minimal" || locking == "extended";
  keys.harmless("database.server.id*", "Sluice needs no server id of its own");
  keys.harmless("database.dbname", "Debezium ignores it for MySQL");
  for (const char* key : {"database.serverTimezone", "database.connectionTimeZone", "driver.connectionTimeZone"})
    keys.harmless(key, "Sluice reads TIMESTAMP columns in UTC");
  for (const char* key :
       {"connect.keep.alive*", "connect.timeout.ms", "binlog.*", "min.row.count.to.stream.results", "use.nongraceful.disconnect",
        "database.allowPublicKeyRetrieval", "driver.allowPublicKeyRetrieval", "database.protocol", "database.jdbc.driver"})
    keys.harmless(key, "it tunes Debezium's own connections");
  for (const char* key : {"schema.include.list", "schema.exclude.list", "schema.whitelist", "schema.blacklist", "schema.refresh.mode",
                          "slot.*", "publication.*", "lsn.*", "flush.lsn.source", "xmin.fetch.interval.ms"})
    keys.ignore(key, "it is for PostgreSQL");
  keys.only("database.useSSL", {"false"}, "set database.ssl.mode instead");
  keys.only("include.query", {"false"}, "source.query is always null");
  keys.only("enable.time.adjuster", {"true"}, "Sluice has no such choice for years with two digits");
  keys.unsupported({"gtid.source.includes", "gtid.source.excludes"}, "Sluice reads the transactions of every server");
  refuse_debezium_driver_options(keys, /*is_mysql=*/true);
}

}  // namespace

void narrow_released_publication(const Properties& config, boost::json::object& definition) {
  boost::system::error_code ignored;
  boost::json::value* const settings = definition.if_contains("plugin_config");
  boost::json::value* const mode = settings == nullptr ? nullptr : settings->find_pointer("/debezium/publication_autocreate_mode", ignored);
  Keys keys(config);
  // A config provider may supply the value pgoutput.
  if (mode == nullptr || *mode != "all_tables" || keys.peek("plugin.name").value_or("").contains("${")) return;
  if (!debezium_uses_publication(keys)) *mode = "filtered";
}

std::vector<ConnectorClass> debezium_classes() {
  return {{.names = {"io.debezium.connector.postgresql.PostgresConnector"}, .is_source = true, .translate = translate_debezium_postgres},
          {.names = {"io.debezium.connector.mysql.MySqlConnector"}, .is_source = true, .translate = translate_debezium_mysql}};
}

}  // namespace sluice::connect
