// SPDX-License-Identifier: Apache-2.0

#include "connectors/sources/http_source/src/settings.hpp"
#include "connectors/sinks/clickhouse_sink/src/clickhouse_sink.hpp"
#include "connectors/sinks/elasticsearch_sink/src/elasticsearch_sink.hpp"
#include "connectors/sinks/influxdb_sink/src/influxdb_sink.hpp"
#include "proxied_server.hpp"

namespace sluice::http_test {
namespace {

// The pointer of the configuration error, or "".
template <typename Config>
std::string fault(const std::string& members, const std::string& url = "http://127.0.0.1/") {
  try {
    (void)parse_config<Config>(R"({"url": )" + json_string(url) + ", " + members + "}");
  } catch (const OutcomeError& error) {
    return error.outcome().pointer;
  }
  return "";
}

TEST(HttpSettingsTest, RejectsSettingsThatWouldLoseDataOrExposeSecrets) {
  using Search = elasticsearch_sink::Settings;
  EXPECT_EQ(fault<Search>(R"("index": "logs-{date}")"), "");
  EXPECT_EQ(fault<Search>(R"("index": "a")", "http://u:p@127.0.0.1/"), "/url");
  EXPECT_EQ(fault<Search>(R"("index": "{topic}-{date}", "mode": "cdc")"), "/index");
  EXPECT_EQ(fault<Search>(R"("index": "a*")"), "/index");
  EXPECT_EQ(fault<Search>(R"("index": "a", "mode": "cdc", "pipeline": "p")"), "/pipeline");
  EXPECT_EQ(fault<Search>(R"("index": "a", "mode": "upsert", "id": "{key}", "pipeline": "p")"), "/pipeline");
  EXPECT_EQ(fault<Search>(R"("index": "a", "id": "order_id")"), "/id");
  EXPECT_EQ(fault<Search>(R"("index": "a", "api_key": "k", "username": "u")"), "/api_key");
  EXPECT_EQ(fault<Search>(R"("index": "a", "sigv4": true, "username": "u")"), "/sigv4");
  EXPECT_EQ(fault<Search>(R"("index": "a", "aws": {"profile": "p"})"), "/aws");
  EXPECT_EQ(fault<clickhouse_sink::Settings>(R"("table": "t", "settings": {"wait_for_async_insert": "0"})"),
            "/settings/wait_for_async_insert");
  EXPECT_EQ(fault<influxdb_sink::Settings>(R"("database": "d", "measurement": "#m")"), "/measurement");
  EXPECT_EQ(fault<http_source::Settings>(R"("paging": {"field": "next"})"), "/paging");
  EXPECT_EQ(fault<http_source::Settings>(R"("cursor": {"field": "t", "parameter": "s"})", "http://127.0.0.1/?s=1"), "/url");
}

// Only text is parsed, and nothing is sent.
TEST(HttpSettingsTest, ReadsTheHostNamesOfAmazonOpenSearch) {
  EXPECT_EQ(elasticsearch_sink::domain_region("https://search-a.eu-west-1.es.amazonaws.com.invalid"), "eu-west-1");
  EXPECT_EQ(elasticsearch_sink::domain_region("http://127.0.0.1"), "");
  EXPECT_EQ(fault<elasticsearch_sink::Settings>(R"("index": "a")", "https://a.eu-west-1.aoss.amazonaws.com.invalid"), "/url");
}

TEST(HttpSettingsTest, StoresExpandOrRefusePlaceholders) {
  using Search = elasticsearch_sink::Settings;
  using Columns = clickhouse_sink::Settings;
  EXPECT_EQ(fault<Columns>(R"("table": "{topic}_{hour}{literal}")"), "");
  EXPECT_EQ(fault<Columns>(R"("table": "t", "database": "{topic}")"), "/database");
  EXPECT_EQ(fault<Columns>(R"("table": "{field.source.table}", "mode": "cdc")"), "");
  EXPECT_EQ(fault<Columns>(R"("table": "{topic}_{date}", "mode": "cdc")"), "/table");
  EXPECT_EQ(fault<Columns>(R"("table": "t", "acknowledge_gaps_before": "today")"), "/acknowledge_gaps_before");
  EXPECT_EQ(fault<Search>(R"("index": "a", "pipeline": "{topic}")"), "/pipeline");
  EXPECT_EQ(fault<Search>(R"("index": "a", "failover_urls": ["http://u:p@127.0.0.1/"])"), "/failover_urls/0");
  for (const std::string key : {"database", "bucket"}) EXPECT_EQ(fault<influxdb_sink::Settings>('"' + key + R"(": "{topic}")"), "/" + key);
}

TEST(HttpSettingsTest, StoresAcceptOldAndNewSpellings) {
  for (const std::string members :
       {R"("mode": "index", "gzip": true, "text_field": "m")", R"("mode": "insert", "compression": "gzip", "payload_field": "m")"}) {
    const auto settings = parse_config<elasticsearch_sink::Settings>(R"({"url": "http://127.0.0.1/", "index": "a", )" + members + "}");
    EXPECT_TRUE(settings.gzip && settings.text_field == "m" && settings.mode == elasticsearch_sink::Mode::kInsert) << members;
  }
  EXPECT_EQ(fault<clickhouse_sink::Settings>(R"("table": "t", "payload_column": "m")"), "");
}

TEST(HttpSettingsTest, AnApiKeyNeedsNoMonitorPrivilege) {
  const testing::LoopbackServer server([](const HttpSeen&) { return HttpReply{403, "action [cluster:monitor/main] is unauthorized"}; });
  testing::SinkOf<elasticsearch_sink::ElasticsearchSink> sink;
  EXPECT_FALSE(sink->open(R"({"index": "a", "api_key": "k", "url": )" + json_string(server.url()) + "}"));
  EXPECT_EQ(server.seen().at(0).header("authorization"), "ApiKey k");
}

TEST(HttpSettingsTest, AServerThatRefusesOnlyTheConnectivityCheckOpens) {
  for (const int status : {403, 404}) {
    const testing::LoopbackServer server([=](const HttpSeen&) { return HttpReply{status, "not for this path"}; });
    testing::SinkOf<elasticsearch_sink::ElasticsearchSink> sink;
    EXPECT_FALSE(sink->open(R"({"index": "a", "url": )" + json_string(server.url()) + "}")) << status;
  }
  const testing::LoopbackServer server([](const HttpSeen&) { return HttpReply{400, "no data"}; });
  testing::SinkOf<influxdb_sink::InfluxdbSink> sink;
  EXPECT_FALSE(sink->open(R"({"database": "d", "url": )" + json_string(server.url()) + "}"));
}

template <typename Sink>
void expect_bearer_token(const std::string& members) {
  const testing::LoopbackServer server([](const HttpSeen& request) {
    if (request.header("authorization") != "Bearer right-secret") return HttpReply{401, "unauthorized"};
    return HttpReply{.body = request.target.contains("INSERT") ? "" : R"({"version":{},"data":[]})"};
  });
  const auto open = [&](const std::string& token) {
    testing::SinkOf<Sink> sink;
    const auto failure = sink->open("{" + members + R"(, "token": ")" + token + R"(", "url": )" + json_string(server.url()) + "}");
    return failure ? failure->text + failure->hint : "";
  };
  EXPECT_EQ(open("right-secret"), "");
  EXPECT_THAT(open("wrong-secret"), ::testing::AllOf(HasSubstr("401"), ::testing::Not(HasSubstr("wrong-secret"))));
  EXPECT_EQ(fault<typename Sink::Config>(members + R"(, "token": "t", "username": "u")"), "/token");
  EXPECT_EQ(fault<typename Sink::Config>(members + R"(, "token": "t\r\nX: y")"), "/token");
}

TEST(HttpSettingsTest, StoresSendABearerToken) {
  expect_bearer_token<clickhouse_sink::ClickhouseSink>(R"("table": "t")");
  expect_bearer_token<elasticsearch_sink::ElasticsearchSink>(R"("index": "a")");
}

}  // namespace
}  // namespace sluice::http_test
