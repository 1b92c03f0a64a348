// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "translated.hpp"

namespace sluice::connect {
namespace {

Translated jdbc_sink_with(Properties changes) {
  return Translated({{"connector.class", "io.confluent.connect.jdbc.JdbcSinkConnector"},
                     {"topics", "orders"},
                     {"connection.url", "jdbc:postgresql://db/shop"},
                     {"connection.user", "app"}},
                    std::move(changes));
}

Translated jdbc_source_with(Properties changes) {
  return Translated({{"connector.class", "io.aiven.connect.jdbc.JdbcSourceConnector"},
                     {"connection.url", "jdbc:postgresql://db/shop?user=app"},
                     {"table.whitelist", "sales.Orders,items"},
                     {"topic.prefix", "pg-"},
                     {"mode", "bulk"}},
                    std::move(changes));
}

TEST(JdbcUrl, EscapesValuesForLibpq) {
  const Translated job = jdbc_sink_with(
      {{"connection.url", "jdbc:postgresql://a:1,[::1]/my%27db?ssl=true&currentSchema=x%20-cy=1&user=other&password=p%26%27+w"}});
  EXPECT_EQ(job.at("/plugin_config/connection"),
            R"(host='a,::1' port='1,5432' dbname='my\'db' sslmode='verify-full' options='-csearch_path=x\\ -cy=1')");
  EXPECT_EQ(job.at("/plugin_config/username"), "other");
  EXPECT_EQ(job.at("/plugin_config/password"), "p&' w");
}

TEST(JdbcUrl, NeverWeakensRequiredTls) {
  for (const std::string query : {"sslMode=REQUIRED", "useSSL=true", "requireSSL=true", "useSSL=yes&requireSSL=yes", "requireSSL=YES",
                                  "verifyServerCertificate=yes", "sslMode=VERIFY_IDENTITY&useSSL=false"})
    EXPECT_EQ(jdbc_sink_with({{"connection.url", "jdbc:mysql://db/shop?" + query}}).at("/plugin_config/tls/enabled"), "true") << query;
  EXPECT_EQ(jdbc_sink_with({{"connection.url", "jdbc:mariadb://db/shop?useSSL=false"}}).at("/plugin_config/tls"), "absent");
  EXPECT_EQ(jdbc_sink_with({{"connection.sslmode", "require"}}).use("connection.sslmode"), "refused");
}

TEST(JdbcUrl, RefusesByNameWithoutShowingThePassword) {
  const std::map<std::string, std::string> cases = {{"jdbc:sqlserver://db;password=hunter2", "database sqlserver"},
                                                    {"jdbc:oracle:thin:app/hunter2@db", "database oracle"},
                                                    {"jdbc:mysql://app:hunter2@db/shop", "HOST:PORT"},
                                                    {"jdbc:mysql://db/shop?tinyInt1isBit=false&password=hunter2", "tinyInt1isBit"},
                                                    {"jdbc:mysql://db/shop;user=x;password=hunter2", "URL's database"},
                                                    {"jdbc:mysql://db/shop&password=hunter2", "URL's database"},
                                                    {"jdbc:mysql://app:1/hunter2@db/shop", "URL's database"},
                                                    {"jdbc:mysql://db/shop?user=x;password=hunter2", "separate"},
                                                    {"jdbc:mysql://db/shop?useSSL=1", "useSSL"},
                                                    {"jdbc:mysql://db/shop?requireSSL=on", "requireSSL"},
                                                    {"jdbc:mysql://db/shop?verifyServerCertificate=", "verifyServerCertificate"},
                                                    {"jdbc:mysql://db/shop?serverTimezone=Europe/Paris", "serverTimezone"},
                                                    {"jdbc:postgresql://db/shop?password=hunter2%2", "escape"},
                                                    {"jdbc:postgresql://db/shop?password=hunter2%00", "escape"},
                                                    {"jdbc:postgresql://db:70000/shop", "HOST:PORT"},
                                                    {"jdbc:postgresql:", "HOST:PORT"},
                                                    {"jdbc:postgresql", "not a JDBC URL"},
                                                    {"hunter2", "not a JDBC URL"}};
  for (const auto& [url, reason] : cases) {
    const std::string refusals = jdbc_sink_with({{"connection.url", url}}).refusals();
    EXPECT_THAT(refusals, ::testing::AllOf(::testing::HasSubstr(reason), ::testing::Not(::testing::HasSubstr("hunter2")))) << url;
  }
}

TEST(JdbcUrl, WarnsOfOtherParametersWithoutShowingThePassword) {
  for (const char* url : {"jdbc:mysql://db/shop?password=ab&hunter2=x", "jdbc:mysql://db/shop?trustStorePassword=ab&hunter2=x",
                          "jdbc:postgresql://db/shop?sslpassword=ab&z=1&hunter2=x", "jdbc:postgresql://db/shop?password=a&hunter2"}) {
    const Translated job = jdbc_sink_with({{"connection.url", url}});
    EXPECT_THAT(job.warnings, ::testing::Contains(::testing::HasSubstr("%26"))) << url;
    EXPECT_THAT(job.warnings, ::testing::Each(::testing::Not(::testing::HasSubstr("hunter2")))) << url;
  }
  const Translated job = jdbc_sink_with({{"connection.url", "jdbc:mysql://db/shop?useLegacyDatetimeCode=false&tinyInt1isBit=true"}});
  EXPECT_EQ(job.refusals(), "");
  EXPECT_THAT(job.warnings, ::testing::Contains(::testing::EndsWith("connection.url: tinyInt1isBit, useLegacyDatetimeCode")));
  EXPECT_EQ(jdbc_sink_with({{"connection.url", "jdbc:mariadb://db/shop?useSsl=true"}}).use("connection.url"), "refused");
}

TEST(JdbcUrl, RefusesOnlySignificantDriverOptionsOutsideTheUrl) {
  for (const char* const key : {"connection.currentSchema", "connection.options", "connection.channelBinding"}) {
    EXPECT_EQ(jdbc_sink_with({{key, "x"}}).use(key), "refused") << key;
    EXPECT_EQ(jdbc_source_with({{key, "x"}}).use(key), "refused") << key;
  }
  for (const char* const key : {"connection.serverTimezone", "connection.sessionVariables"})
    EXPECT_EQ(jdbc_sink_with({{"connection.url", "jdbc:mysql://db/shop"}, {key, "x"}}).use(key), "refused") << key;
  for (const char* const key : {"connection.ds.pool.size", "connection.attempts", "connection.host", "connection.driver_class"})
    EXPECT_EQ(jdbc_sink_with({{key, "5"}}).refusals(), "") << key;
}

TEST(JdbcSink, RefusesWhatTheOriginalCannotRun) {
  EXPECT_EQ(jdbc_sink_with({{"insert.mode", "upsert"}}).use("pk.mode"), "refused");
  EXPECT_EQ(jdbc_sink_with({{"delete.enabled", "true"}, {"pk.mode", "record_value"}}).use("delete.enabled"), "refused");
  EXPECT_EQ(jdbc_sink_with({{"value.converter", "org.apache.kafka.connect.storage.StringConverter"}}).use("value.converter"), "refused");
  EXPECT_EQ(jdbc_sink_with({{"db.timezone", "Europe/Paris"}}).use("db.timezone"), "refused");
}

TEST(JdbcSource, GivesEachTableItsTopic) {
  const Translated job = jdbc_source_with({});
  EXPECT_EQ(job.at("/plugin_config/tables/0"), R"("sales"."Orders")");
  EXPECT_EQ(job.at("/streams/0/topic"), "pg-Orders");
  EXPECT_EQ(job.at("/streams/1/topic"), "pg-items");
  EXPECT_EQ(job.at("/plugin_config/read_all"), "true");
}

TEST(JdbcSource, RefusesFiltersThatItCannotApply) {
  for (const char* const key : {"table.blacklist", "table.exclude.list", "query.suffix", "timestamp.initial"})
    EXPECT_EQ(jdbc_source_with({{key, "1"}}).use(key), "refused") << key;
  EXPECT_EQ(jdbc_source_with({{"schema.pattern", "other"}}).use("schema.pattern"), "refused");
  EXPECT_EQ(jdbc_source_with({{"table.types", "VIEW"}}).use("table.types"), "refused");
  EXPECT_EQ(jdbc_source_with({{"schema.pattern", "sales"}, {"table.types", "TABLE,VIEW"}}).refusals(), "");
  EXPECT_EQ(jdbc_source_with({{"table.whitelist", ""}}).use("table.whitelist"), "refused");
  EXPECT_EQ(jdbc_source_with({{"mode", "incrementing"}}).use("incrementing.column.name"), "refused");
}

}  // namespace
}  // namespace sluice::connect
