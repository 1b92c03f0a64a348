// SPDX-License-Identifier: Apache-2.0
#include "connectors/sinks/influxdb_sink/src/influxdb_sink.hpp"
#include "connectors/sinks/influxdb_sink/src/timestamp.hpp"
#include "proxied_server.hpp"

namespace sluice::http_test {
namespace {

using influxdb_sink::InfluxdbSink;

struct PointServer : ProxiedServer {
  PointServer() : ProxiedServer("https") { query("DROP DATABASE points; CREATE DATABASE points"); }
  // The series of the first result, valid until the next query.
  JsonValue query(const std::string& text) {
    return (*document.parse(call("POST", "/query?db=points&epoch=ns&q=" + url_encode(text)))["results"].begin())["series"];
  }
  Texts column(const std::string& text, std::size_t index = 1) {
    Texts found;
    for (const JsonValue series : query(text)) {
      for (const JsonValue row : series["values"]) found.emplace_back(element(row, index).text());
    }
    return found;
  }
  static JsonValue element(JsonValue array, std::size_t index) {
    for (const JsonValue value : array) {
      if (index-- == 0) return value;
    }
    return {};
  }

  JsonDocument document;
};

struct PointSubject : ProxiedSubject<InfluxdbSink, PointServer> {
  [[nodiscard]] std::string config() const override { return server_.config(R"("database": "points", "text_field": "text")"); }
  Texts stored() override { return server_.column("SELECT text FROM topic"); }
  void refuse(const std::string& payload) override { server_.corrupt(json_string(payload), "invalid"); }
};
SLUICE_SINK_CONFORMANCE(InfluxdbConformance, PointSubject);

using Influxdb = SinkTest<InfluxdbSink, PointServer>;

TEST_F(Influxdb, AnUpdateOfOneKeyIsNoMerge) {
  open(R"("database": "points", "time_field": "at")");
  send_records({{"1", R"({"at":1,"state":"new"})"}, {"1", R"({"at":1,"state":"paid"})"}, {"2", R"({"at":2,"state":"new"})"}});
  EXPECT_TRUE(sink_->host().conditions().empty());
  send_records({{"1", R"({"at":3,"state":"new"})"}, {"2", R"({"at":3,"state":"paid"})"}}, 3);
  EXPECT_EQ(sink_->host().conditions().size(), 1U);
}

// Every text of up to three special characters, in each position of a line.
TEST_F(Influxdb, TextIsStoredUnchangedOrRejected) {
  Texts texts{""};
  for (std::size_t i = 0; texts[i].size() < 3; ++i) {
    for (const char c : std::string_view("n, =\"\\#\n")) texts.push_back(texts[i] + c);
  }
  texts[0] = "Zürich 😀";
  std::vector<Texts> points;  // measurement, tag value, field key, field value
  std::vector<TestRecord> records;
  for (std::size_t i = 0; i < 4 * texts.size(); ++i) {
    Texts& point = points.emplace_back(Texts{"m" + std::to_string(i / 64), "t", "f", "v"});
    point[i % 4] = texts[i / 4];
    records.push_back({point[0], "{\"at\":" + std::to_string(i) + R"(,"a, =b":)" + json_string(point[1]) + "," + json_string(point[2]) +
                                     ":" + json_string(point[3]) + "}"});
  }
  open(R"("database": "points", "measurement": "{key}", "tags": ["a, =b"], "time_field": "at", "precision": "ns")");
  for (const std::uint64_t i : rejected(send_records(records))) {
    EXPECT_TRUE(i % 4 != 3 && texts[i / 4].find_first_of(i % 4 == 0 ? "\\\n#" : "\\\n") != std::string::npos) << i % 4 << texts[i / 4];
    points[i].clear();
  }
  std::vector<Texts> stored(points.size());
  Texts queries{"SELECT f FROM /^[^m]/ GROUP BY *"};
  for (std::size_t i = 0; i < points.size(); i += 64) queries.push_back("SELECT * FROM m" + std::to_string(i / 64) + " GROUP BY *");
  for (const std::string& query : queries) {
    for (const JsonValue series : server_.query(query)) {
      for (const JsonValue row : series["values"]) {
        std::size_t field = 1;
        while (PointServer::element(row, field).is_null()) ++field;
        Texts& point = stored.at(static_cast<std::size_t>((*row.begin()).as_int64().value()));
        for (const JsonValue part :
             {series["name"], series["tags"]["a, =b"], PointServer::element(series["columns"], field), PointServer::element(row, field)}) {
          point.emplace_back(part.text());
        }
      }
    }
  }
  for (std::size_t i = 0; i < points.size(); ++i) EXPECT_EQ(stored[i], points[i]);
}

TEST_F(Influxdb, KeepsNanosecondsAnd64BitIntegers) {
  open(R"("database": "points", "time_field": "time", "precision": "s", "integer_fields": ["n"], "gzip": true)");
  EXPECT_THAT(rejected(send({R"({"time":1700000000.123456789,"n":9223372036854775807,"f":1,"o":{"a":[1]},"z":null})",
                             R"({"time":"2023-11-14T23:13:21.000000001+01:00","n":-1,"f":1.5E+2})", R"({"time":1700000000000,"n":1})",
                             R"({"n":1})", R"({"time":1,"n":1.5})", R"({"time":1,"f":9007199254740993})", R"({"time":1})"})),
              ElementsAre(2, 3, 4, 5, 6));
  EXPECT_THAT(server_.column("SELECT n FROM topic", 0), ElementsAre("1700000000123456789", "1700000001000000001"));
  EXPECT_THAT(server_.column("SELECT n FROM topic"), ElementsAre("9223372036854775807", "-1"));
  EXPECT_THAT(server_.column("SELECT f FROM topic"), ElementsAre("1", "150"));
  EXPECT_THAT(server_.column("SELECT o FROM topic"), ElementsAre(R"({"a":[1]})"));
}

TEST_F(Influxdb, APartialWriteRejectsOnlyTheDroppedPoints) {
  open(R"("database": "points")");
  EXPECT_THAT(rejected(send({R"({"v":1})", R"({"v":"x"})", R"({"v":2})", R"({"v":true})", R"({"v":9,"time":1})", R"({"v":3})"})),
              ElementsAre(1, 3));
  EXPECT_THAT(server_.column("SELECT v FROM topic"), ElementsAre("1", "2", "9", "3"));
  server_.query("CREATE RETENTION POLICY brief ON points DURATION 1h REPLICATION 1");
  open(R"("database": "points", "retention_policy": "brief", "time_field": "t")");
  EXPECT_THAT(rejected(send({R"({"v":1,"t":0})", R"({"v":2,"t":"2200-01-01T00:00:00Z"})"})), ElementsAre(0));
  EXPECT_THAT(server_.column("SELECT v FROM brief.topic"), ElementsAre("2"));
}

TEST_F(Influxdb, RecordsWithEqualLogTimesStayDistinct) {
  for (int replay = 0; replay < 2; ++replay) {
    open(R"("database": "points", "text_field": "v")");
    for (const std::uint32_t partition : {0U, 1U}) {
      (*sink_)->write({.partition = partition}, {{.payload = "a"},
                                                 {.payload = "a"},
                                                 {.payload = "a", .offset = 2, .part_index = 0},
                                                 {.payload = "a", .offset = 2, .part_index = 1}});
    }
  }
  EXPECT_THAT(server_.column("SELECT count(v) FROM topic"), ElementsAre("8"));
}

TEST_F(Influxdb, AMissingDatabaseOrPolicyBlamesNoRecord) {
  EXPECT_THROW(open(R"("database": "absent")"), OutcomeError);
  EXPECT_THROW(open(R"("database": "points", "retention_policy": "absent")"), OutcomeError);
  open(R"("database": "points")");
  server_.query("DROP DATABASE points");
  expect_blocked(send({R"({"v":1})"}), "database not found");
}

// Debian's server predates this API.
TEST(WriteApiV2, SendsTheTokenAndTreats422AsARejectedPoint) {
  const testing::LoopbackServer server([](const HttpSeen& request) {
    if (request.body.empty()) return HttpReply{400, R"({"code":"invalid","message":"writing requires points"})"};
    return HttpReply{.status = request.body.contains("bad") ? 422 : 204};
  });
  testing::SinkOf<InfluxdbSink> sink;
  ASSERT_FALSE(sink->open(R"({"bucket": "a&b", "org": "o", "token": "t", "text_field": "v", "url": )" + json_string(server.url()) + "}"));
  sink->assign({testing::TestPartition{}});
  EXPECT_THAT(sink->write({}, Texts{"a", "bad", "c"}).failed, ElementsAre(::testing::Field(&testing::RecordFailure::index, 1)));
  EXPECT_EQ(server.seen().back().target, "/api/v2/write?bucket=a%26b&org=o");
  EXPECT_EQ(server.seen().back().header("authorization"), "Token t");
}

TEST(PointTime, IsExactOrInvalid) {
  using influxdb_sink::parse_timestamp;
  EXPECT_EQ(parse_timestamp("1.7e12", 6), 1'700'000'000'000'000'000);
  EXPECT_EQ(parse_timestamp("-15e-1", 3), -1500);
  EXPECT_EQ(parse_timestamp("1969-12-31 19:00:00.5-05", 0), 500'000'000);
  EXPECT_EQ(parse_timestamp("1969-12-31T23:59:59.25Z", 0), -750'000'000);
  for (const char* text : {"", "true", "1e", "1 2", "9223372036854775808", "2024-01-02", "2024-01-02T03:04:05", "2023-02-29T00:00:00Z",
                           "2263-01-01T00:00:00Z"}) {
    EXPECT_EQ(parse_timestamp(text, 0), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace sluice::http_test
