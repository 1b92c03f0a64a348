// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/runtime/connect/translated.hpp"

namespace sluice::connect {
namespace {

Translated debezium_postgres_job(Properties changes = {}) {
  return Translated({{"connector.class", "io.debezium.connector.postgresql.PostgresConnector"},
                     {"database.hostname", "db"},
                     {"database.user", "u"},
                     {"database.dbname", "shop"},
                     {"topic.prefix", "shop"}},
                    std::move(changes));
}

Translated debezium_1_mysql_job(Properties changes = {}) {
  return Translated({{"connector.class", "io.debezium.connector.mysql.MySqlConnector"},
                     {"database.hostname", "db"},
                     {"database.user", "u"},
                     {"database.server.name", "old"}},
                    std::move(changes));
}

TEST(ConnectDebezium, UsesDebeziumsDefaultsForTheSlotAndThePublication) {
  const Translated job = debezium_postgres_job();
  EXPECT_EQ(job.at("/plugin_config/slot"), "debezium");
  EXPECT_EQ(job.at("/plugin_config/publication"), "dbz_publication");
}

TEST(ConnectDebezium, PublishesAllTablesOnlyForPgoutput) {
  const auto mode = [](Properties changes) {
    return debezium_postgres_job(std::move(changes)).at("/plugin_config/debezium/publication_autocreate_mode");
  };
  EXPECT_EQ(mode({{"plugin.name", "PgOutput"}}), "all_tables");
  EXPECT_EQ(mode({}), "filtered");
  EXPECT_EQ(mode({{"plugin.name", "wal2json"}, {"publication.autocreate.mode", "all_tables"}}), "filtered");
  EXPECT_EQ(mode({{"plugin.name", "decoderbufs"}, {"publication.autocreate.mode", "disabled"}}), "disabled");
}

TEST(ConnectDebezium, NarrowsTheStoredModeOfAConfigurationWithoutPgoutput) {
  const boost::json::object released = debezium_postgres_job({{"plugin.name", "pgoutput"}}).definition;
  const auto loaded = [&](const Properties& config) {
    boost::json::object definition = released;
    narrow_released_publication(config, definition);
    return definition;
  };
  boost::json::object narrowed = released;
  narrowed.at("plugin_config").at("debezium").at("publication_autocreate_mode") = "filtered";
  EXPECT_EQ(loaded({}), narrowed);
  EXPECT_EQ(loaded({{"plugin.name", "decoderbufs"}}), narrowed);
  EXPECT_EQ(loaded({{"plugin.name", "pgoutput"}}), released);
  EXPECT_EQ(loaded({{"plugin.name", "${env:PLUGIN}"}}), released);
}

TEST(ConnectDebezium, MysqlPrefersTlsUnlessItIsDisabled) {
  EXPECT_TRUE(std::ranges::none_of(debezium_1_mysql_job({}).warnings, [](const std::string& warning) { return warning.contains("TLS"); }));
  EXPECT_EQ(debezium_1_mysql_job({{"database.ssl.mode", "disabled"}}).at("/plugin_config/tls/mode"), "disabled");
}

TEST(ConnectDebezium, QuotesTheValuesOfTheConnectionString) {
  EXPECT_EQ(debezium_postgres_job({{"database.dbname", R"(a' host='b\)"}}).at("/plugin_config/connection"),
            R"(host='db' port='5432' dbname='a\' host=\'b\\')");
}

TEST(ConnectDebezium, QuotesTheValuesOfConfigProviders) {
  const Properties config{{"name", "job"},         {"connector.class", "PostgresConnector"}, {"database.hostname", "${env:A}"},
                          {"database.user", "u"},  {"database.dbname", "${env:A}'"},         {"database.sslpassword", "${env:A}"},
                          {"topic.prefix", "shop"}};
  EXPECT_TRUE(translate(config).is_deferred);
  const Translation running = translate(config, {}, [](const std::string&) { return std::string(R"(a' b='\)"); }, Purpose::kRun);
  ASSERT_TRUE(running.accepted()) << running.refusals();
  EXPECT_EQ(running.definition.at("plugin_config").at("connection"),
            R"(host='a\' b=\'\\' port='5432' dbname='a\' b=\'\\\'' sslpassword='a\' b=\'\\')");
}

TEST(ConnectDebezium, TheStreamIsTheFirstPartOfThePrefix) {
  const Translated dotted = debezium_postgres_job({{"topic.prefix", "cdc.eu"}});
  EXPECT_EQ(dotted.at("/streams/0/stream"), "cdc");
  EXPECT_EQ(dotted.at("/plugin_config/debezium/stream"), "cdc");
  const Translated verbatim = debezium_postgres_job({{"topic.prefix", "kafka"}});
  EXPECT_EQ(verbatim.at("/streams/0/stream"), "kafka");
  EXPECT_EQ(verbatim.at("/plugin_config/debezium/stream"), "absent");
}

TEST(ConnectDebezium, SplitsListsOnlyAtCommasWithoutABackslash) {
  EXPECT_EQ(debezium_postgres_job({{"table.include.list", R"(a\.b{1\,2}, c\\,,d)"}}).at("/plugin_config/debezium/table_include_list"),
            R"(["a\\.b{1,2}","c\\\\","d"])");
}

TEST(ConnectDebezium, ReadsTheKeysOfVersion1) {
  const Translated job =
      debezium_1_mysql_job({{"database.whitelist", "shop"}, {"column.blacklist", "a.b.c"}, {"database.history.kafka.topic", "h"}});
  EXPECT_EQ(job.at("/plugin_config/topic_prefix"), "old");
  EXPECT_EQ(job.at("/plugin_config/debezium/schema_include_list"), R"(["shop"])");
  EXPECT_EQ(job.at("/plugin_config/debezium/column_exclude_list"), R"(["a.b.c"])");
  EXPECT_EQ(job.use("database.history.kafka.topic"), "harmless");
}

TEST(ConnectDebezium, RefusesWhatWouldChangeTheRecords) {
  const Properties refused{{"column.mask.with.8.chars", "a.b.c"},
                           {"column.mask.hash.SHA-256.with.salt.x", "a.b.c"},
                           {"column.truncate.to.8.chars", "a.b.c"},
                           {"message.key.columns", "a.b:c"},
                           {"snapshot.select.statement.overrides", "a.b"},
                           {"snapshot.mode", "initial_only"},
                           {"provide.transaction.metadata", "true"},
                           {"skipped.operations", "d"},
                           {"table.include.list", "(?!a).*"},
                           {"notification.enabled.channels", "log,sink"},
                           {"driver.socketFactory", "com.example.Tunnel"},
                           {"column.propagate.source.type", ".*"},
                           {"database.initial.statements", "SET x = 1"},
                           {"topic.prefix", "_a"}};
  for (const auto& [key, value] : refused) {
    EXPECT_EQ(debezium_postgres_job({{key, value}}).use(key), "refused") << key;
    EXPECT_EQ(debezium_1_mysql_job({{key, value}}).use(key), "refused") << key;
  }
  EXPECT_EQ(debezium_1_mysql_job({{"snapshot.mode", "never"}}).use("snapshot.mode"), "refused");
  EXPECT_EQ(debezium_1_mysql_job({{"table.include.list", "a"}, {"table.blacklist", "b"}}).use("table.blacklist"), "refused");
}

TEST(ConnectDebezium, RefusesTheKeysOfOneDatabaseOnlyThere) {
  for (const char* key : {"message.prefix.include.list", "slot.stream.params", "database.sslfactory", "driver.sslmode"})
    EXPECT_EQ(debezium_postgres_job({{key, "require"}}).use(key), "refused") << key;
  for (const char* key : {"gtid.source.includes", "database.ssl.truststore", "database.requireSSL", "driver.sessionVariables"}) {
    EXPECT_EQ(debezium_1_mysql_job({{key, "true"}}).use(key), "refused") << key;
    EXPECT_EQ(debezium_postgres_job({{key, "true"}}).use(key), "unknown") << key;
  }
}

TEST(ConnectDebezium, AcceptsOtherKeysWithAWarning) {
  for (const char* key : {"database.include", "database.connection.timeout", "snapshot.new.tables", "column.masks", "internal.x"}) {
    for (const Translated& job : {debezium_postgres_job({{key, "x"}}), debezium_1_mysql_job({{key, "x"}})}) {
      EXPECT_EQ(job.refusals(), "") << key;
      EXPECT_THAT(job.warnings, testing::Contains(std::string("Sluice ignores these keys: ") + key));
    }
  }
  EXPECT_EQ(debezium_postgres_job({{"database.ssl", "false"}, {"signal.enabled.channels", "source,jmx"}}).refusals(), "");
  EXPECT_THAT(debezium_postgres_job({{"signal.data.collection", "signals"}}).warnings, testing::Contains(testing::HasSubstr("no signal")));
  EXPECT_THAT(debezium_postgres_job({{"slot.drop.on.stop", "true"}}).warnings, testing::Contains(testing::HasSubstr("retains WAL")));
}

Properties with_debezium_transform(const std::string& type, Properties keys = {}) {
  keys.insert({{"transforms", "t"}, {"transforms.t.type", "io.debezium.transforms." + type}});
  return keys;
}

TEST(ConnectDebezium, ASourceDropsDeletesUnlessItsKeysShowALaterVersion) {
  constexpr std::string_view kMode = "/transforms/0/delete.tombstone.handling.mode";
  const auto source = [](Properties keys) {
    return debezium_postgres_job(with_debezium_transform("ExtractNewRecordState", std::move(keys)));
  };
  const auto names_option = testing::Contains(testing::HasSubstr("transforms.t.delete.tombstone.handling.mode="));
  EXPECT_EQ(source({}).at(kMode), "drop");
  EXPECT_THAT(source({}).warnings, names_option);
  EXPECT_EQ(source({{"extended.headers.enabled", "false"}}).at(kMode), "tombstone");
  const Translated explicit_job = source({{"transforms.t.drop.tombstones", "false"}});
  EXPECT_EQ(explicit_job.at(kMode), "absent");
  EXPECT_THAT(explicit_job.warnings, testing::Not(names_option));
}

TEST(ConnectDebezium, ASinkGetsTombstonesOnlyIfItDeletes) {
  Properties config = with_debezium_transform("ExtractNewRecordState", {{"name", "job"},
                                                                        {"connector.class", "io.confluent.connect.jdbc.JdbcSinkConnector"},
                                                                        {"topics", "t"},
                                                                        {"pk.mode", "record_key"},
                                                                        {"connection.url", "jdbc:postgresql://db/shop?user=u"}});
  constexpr std::string_view kMode = "/transforms/0/delete.tombstone.handling.mode";
  EXPECT_EQ(Translated(config).at(kMode), "drop");
  EXPECT_EQ(Translated(config, {{"delete.enabled", "TRUE"}}).at(kMode), "tombstone");
  for (const Purpose purpose : {Purpose::kKeep, Purpose::kRun})
    EXPECT_TRUE(lacks_delete_mode(translate(config, {}, {}, purpose).definition.at("transforms").at(0).as_object()));
}

TEST(ConnectDebezium, ARetiredOptionAppliesOnlyInTheVersionThatHasIt) {
  const Properties outbox = with_debezium_transform("outbox.EventRouter", {{"transforms.t.table.field.event.payload.id", "order_id"}});
  EXPECT_EQ(debezium_1_mysql_job(outbox).at("/transforms/0/table.field.event.key"), "order_id");
  EXPECT_EQ(debezium_postgres_job(outbox).at("/transforms/0/table.field.event.key"), "absent");
  EXPECT_EQ(debezium_postgres_job(outbox).use("transforms.t.table.field.event.payload.id"), "unknown");
  const Properties lenient =
      with_debezium_transform("outbox.EventRouter", {{"transforms.t.table.fields.additional.error.on.missing", "false"}});
  EXPECT_EQ(debezium_postgres_job(lenient).at("/transforms/0/table.field.additional.missing"), "ignore");
}

}  // namespace
}  // namespace sluice::connect
