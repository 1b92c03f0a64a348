// SPDX-License-Identifier: Apache-2.0
#include <map>
#include <sstream>

#include "connectors/sinks/clickhouse_sink/src/clickhouse_sink.hpp"
#include "proxied_server.hpp"

namespace sluice::http_test {
namespace {

using clickhouse_sink::ClickhouseSink;

struct ColumnServer : ProxiedServer {
  ColumnServer() { create("(text String) ENGINE = Log"); }
  void create(const std::string& definition) const {
    sql("DROP TABLE IF EXISTS rows");
    sql("CREATE TABLE rows " + definition);
  }
  Texts sql(const std::string& query) const {
    std::istringstream result(call("POST", "/?max_threads=1", query));
    Texts lines;
    for (std::string line; std::getline(result, line);) lines.push_back(line);
    return lines;
  }
};

struct ColumnSubject : ProxiedSubject<ClickhouseSink, ColumnServer> {
  [[nodiscard]] std::string config() const override { return server_.config(R"("table": "rows", "text_field": "text", "insert_rows": 4)"); }
  Texts stored() override { return server_.sql("SELECT text FROM rows"); }
  void refuse(const std::string& payload) override { server_.corrupt(json_string(payload), "[]"); }
};
SLUICE_SINK_CONFORMANCE(ClickhouseConformance, ColumnSubject);

using Clickhouse = SinkTest<ClickhouseSink, ColumnServer>;

TEST_F(Clickhouse, MergesBatchesOfAllPartitionsIntoOneInsert) {
  open(R"("table": "rows", "insert_rows": 100000, "insert_interval": "1m", "gzip": true)");
  EXPECT_EQ(send({"{}"}).durable, 1U);  // starts the interval
  const std::size_t before = server_.seen().size();
  for (std::uint32_t i = 0; i < 20; ++i) (*sink_)->write({.partition = i % 2}, Texts(1000, "{}"));
  EXPECT_FALSE((*sink_)->flush());
  EXPECT_EQ(server_.seen().size(), before + 1);
  EXPECT_THAT(server_.sql("SELECT count() FROM rows"), ElementsAre("20001"));
}

TEST_F(Clickhouse, RetriesTheIdenticalBlockWhenBatchBoundariesChange) {
  server_.create("(text String, id String) ENGINE = ReplacingMergeTree ORDER BY id");
  open(R"("table": "rows", "text_field": "text", "id_column": "id")");
  server_.lose_response();
  expect_blocked(send({"a", "b", "c"}), "504");
  EXPECT_EQ(send({"a"}).durable, 1U);
  EXPECT_EQ(send({"b", "c", "c"}, 1).durable, 4U);
  const std::vector<HttpSeen> seen = server_.seen();
  ASSERT_EQ(seen.size(), 6U);
  EXPECT_EQ(seen[3].body, seen[4].body);
  EXPECT_EQ(std::ranges::count(seen[5].body, '\n'), 1);
  EXPECT_THAT(server_.sql("SELECT text FROM rows FINAL ORDER BY id"), ElementsAre("a", "b", "c", "c"));
}

TEST_F(Clickhouse, IsolatesABadRowOfARetriedBlock) {
  open(R"("table": "rows")");
  const Texts rows{R"({"text":"a"})", R"({"text":[]})", R"({"text":"b"})"};
  server_.lose_response();
  expect_blocked(send(rows), "504");
  EXPECT_THAT(rejected(send(rows)), ElementsAre(1));
  EXPECT_THAT(server_.sql("SELECT text FROM rows"), ElementsAre("a", "b"));
  EXPECT_THAT(server_.seen().back().target, HasSubstr("insert_deduplicate=0"));
}

TEST_F(Clickhouse, DoesNotRepeatABlockWithARecordThatWasGivenUp) {
  open(R"("table": "{key}", "text_field": "text")");
  EXPECT_EQ(send_records({{"rows", "a"}}).durable, 1U);
  server_.intercept([](const HttpSeen&) { return HttpReply{500, "Code: 252. DB::Exception: Too many parts"}; });
  expect_record_retried(send_records({{"rows", "given up"}, {"rows", "b"}}, 1), "Too many parts", 1);
  EXPECT_THAT(rejected(send_records({{"rows", "b"}}, 2)), IsEmpty());
  EXPECT_THAT(server_.sql("SELECT text FROM rows"), ElementsAre("a", "b"));
}

TEST_F(Clickhouse, RejectsEmptyNumbersAndWarnsOfTruncatedTimes) {
  server_.create("(n Int32, f Float64, l Array(Int8), s String, t DateTime) ENGINE = Log");
  open(R"("table": "rows")");
  EXPECT_THAT(rejected(send({R"({"n":""})", R"({"n":"-"})", R"({"f":""})", R"({"l":[""]})", R"({"n":"0","s":""})"})),
              ElementsAre(0, 1, 2, 3));
  EXPECT_THAT(sink_->host().conditions(), IsEmpty());
  const Texts precise{R"({"t":"2024-01-02T03:04:05.678Z"})"};
  EXPECT_THAT(rejected(send(precise, 5)), IsEmpty());
  EXPECT_THAT(sink_->host().conditions(), ElementsAre(::testing::Field(&Condition::code, "clickhouse.time_truncated")));
  open(R"("table": "rows", "truncate_times": true)");
  EXPECT_THAT(rejected(send(precise)), IsEmpty());
  EXPECT_THAT(sink_->host().conditions(), IsEmpty());
}

TEST_F(Clickhouse, KeepsValuesExactAndRejectsEachBadRowAlone) {
  server_.create("(n UInt64, d Decimal(38, 2), t DateTime, e Enum8('a' = 1), l Array(Int8), s Nullable(String), u UUID) ENGINE = Log");
  open(R"("table": "rows")");
  EXPECT_THAT(rejected(send({R"({"n":"x"})", R"({"d":1e60})", R"({"t":"soon"})", R"({"e":"b"})", R"({"l":1})", R"({"other":1})", "{}{}",
                             R"({"u":"1"})", R"({"n":1,"n":2})", R"({"n":1.5})",
                             R"({"n":18446744073709551615,"d":12345678901234567890.12,"t":"2024-01-02T04:04:05+01:00","s":null})"})),
              ElementsAre(0, 1, 2, 3, 4, 5, 6, 7, 8, 9));
  EXPECT_THAT(server_.sql("SELECT n, d, t, s FROM rows"),
              ElementsAre("18446744073709551615\t12345678901234567890.12\t2024-01-02 03:04:05\t\\N"));
  open(R"("table": "rows", "ignore_unknown_fields": true)");
  EXPECT_THAT(rejected(send({R"({"other":1})"})), IsEmpty());
}

TEST_F(Clickhouse, RejectsARowThatAComputedColumnCannotConvert) {
  for (const auto& [expression, good] : std::map<std::string, std::string>{{"toInt32(s)", "1"},
                                                                           {"toFloat64(s)", "1.5"},
                                                                           {"toDate(s)", "2024-01-02"},
                                                                           {"toDateTime(s)", "2024-01-02 03:04:05"},
                                                                           {"toUUID(s)", "00000000-0000-0000-0000-000000000001"},
                                                                           {"CAST(s AS Enum8('a' = 1))", "a"}}) {
    SCOPED_TRACE(expression);
    server_.create("(s String, computed MATERIALIZED " + expression + ") ENGINE = Log");
    open(R"("table": "rows")");
    EXPECT_THAT(rejected(send({R"({"s":""})", R"({"s":")" + good + "\"}", R"({"s":"x"})"})), ElementsAre(0, 2));
    EXPECT_THAT(server_.sql("SELECT s FROM rows"), ElementsAre(good));
  }
}

TEST_F(Clickhouse, QuotesTheTableNameAndWaitsForAMissingTable) {
  const std::string config = R"("table": "a`b\\ &c", "text_field": "text")";
  const std::string table = R"(`a\`b\\ &c`)";
  EXPECT_THROW(open(config), OutcomeError);
  server_.sql("RENAME TABLE rows TO " + table);
  open(config);
  server_.sql("DETACH TABLE " + table);
  expect_blocked(send({"a"}), "doesn't exist");
  server_.sql("ATTACH TABLE " + table);
  EXPECT_EQ(send({"a"}).durable, 1U);
  EXPECT_THAT(server_.sql("SELECT text FROM " + table), ElementsAre("a"));
}

TEST_F(Clickhouse, ConfigurationErrorsAndLateExceptionsBlameNoRecord) {
  EXPECT_THROW(open(R"("table": "rows", "id_column": "absent")"), OutcomeError);
  EXPECT_THROW(open(R"("table": "rows", "settings": {"absent": "1"})"), OutcomeError);
  open(R"("table": "rows")");
  server_.intercept([](const HttpSeen&) { return HttpReply{.body = "Code: 252. DB::Exception: Too many parts"}; });
  expect_blocked(send({"{}"}), "Too many parts");
  server_.intercept([](const HttpSeen&) {
    return HttpReply{500, "Code: 32. Attempt to read after eof: while receiving packet: while executing 'FUNCTION dictGet"};
  });
  expect_blocked(send({"{}"}), "while receiving packet");
}

TEST(ColumnTypeTest, CountsDecimalPlacesInEveryNotation) {
  const clickhouse_sink::ColumnType type("Decimal(9, 2)", {});
  JsonDocument document;
  for (const char* exact : {"0", "1.23", "-1.2300", "1200e-4", "1.234E+1", "0.000e-9", "1e5", R"("+.25")"}) {
    EXPECT_EQ(type.loss_of(document.parse(exact)), clickhouse_sink::Loss::kNone) << exact;
  }
  for (const char* cut : {"1.231", "-0.001", "1200e-5", "1.2345E+1", "1e-3", R"(".251")", R"("1e-99999999999")"}) {
    EXPECT_EQ(type.loss_of(document.parse(cut)), clickhouse_sink::Loss::kDecimalDigits) << cut;
  }
}

TEST(ColumnTypeTest, FindsTheSurplusDigitsOfATime) {
  JsonDocument document;
  const auto check = [&](const char* text, const char* exact, const char* cut) {
    const clickhouse_sink::ColumnType type(text, {.numbers_are_seconds = true});
    EXPECT_EQ(type.loss_of(document.parse(exact)), clickhouse_sink::Loss::kNone) << exact;
    EXPECT_EQ(type.loss_of(document.parse(cut)), clickhouse_sink::Loss::kTimeDigits) << cut;
  };
  check("DateTime('UTC')", R"("2024-01-02T03:04:05.000+01:30")", R"("2024-01-02 03:04:00.5")");
  check("Nullable(DateTime64(3, 'UTC'))", R"("2024-01-02T03:04:05.678000Z")", R"("2024-01-02T03:04:05.6789Z")");
  check("Array(DateTime64(3))", "[1700000000.125]", R"(["1700000000.1255"])");
  check("Date32", R"("2024-01-02T00:00:00Z")", R"("2024-01-02T10:00:00Z")");
}

TEST(ColumnTypeTest, AMalformedTypeRejectsNoValueThatFits) {
  const std::string type = R"(Nested(a Map(Int8, Array(Nullable(Decimal(9, 2)))), `b\`` Tuple(Enum8('(' = 1), Float32)))";
  JsonDocument document;
  const JsonValue value = document.parse(R"([{"a": {"1": [1]}, "b`": [1, 1, 1]}, [{}, [], 1]])");
  for (std::size_t first = 0; first < type.size(); ++first) {
    for (std::size_t count = 0; first + count <= type.size(); ++count) {
      const std::string damaged = std::string(type).erase(first, count);
      EXPECT_EQ(clickhouse_sink::ColumnType(damaged, {}).loss_of(value), clickhouse_sink::Loss::kNone) << damaged;
    }
  }
}

// Debian's server predates insert_deduplication_token.
TEST(DeduplicationToken, IsReusedOnlyForARetry) {
  const testing::LoopbackServer server([](const HttpSeen& request) {
    if (request.number < 2) return HttpReply{.body = R"({"data":[{"name":"insert_deduplication_token"},{"name":"insert_deduplicate"}]})"};
    return HttpReply{.status = request.number == 3 ? 503 : 200};
  });
  testing::SinkOf<ClickhouseSink> sink;
  ASSERT_FALSE(sink->open(R"({"table": "t", "url": )" + json_string(server.url()) + "}"));
  sink->assign({testing::TestPartition{}});
  for (const std::uint64_t offset : {0U, 0U, 1U}) {
    sink->write({}, {{.payload = "{}", .offset = offset}});
    ASSERT_FALSE(sink->flush());
  }
  const std::vector<HttpSeen> seen = server.seen();
  ASSERT_EQ(seen.size(), 6U);
  EXPECT_THAT(seen[3].target,
              ::testing::AllOf(HasSubstr("&insert_deduplication_token="), ::testing::Not(HasSubstr("insert_deduplicate="))));
  EXPECT_EQ(seen[3].target, seen[4].target);
  EXPECT_NE(seen[4].target, seen[5].target);
}

}  // namespace
}  // namespace sluice::http_test
