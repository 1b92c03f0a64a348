// SPDX-License-Identifier: Apache-2.0
#include "database.hpp"
#include "polling_source.hpp"

namespace sluice::postgres {
namespace {

std::string by_n(std::string_view from = R"("table": "t")") {
  return settings(fmt::format(R"({}, "cursor_columns": ["n"], "page_rows": 4, "poll_interval": "0ms")", from));
}

class PolledTable final : public testing::SourceSubjectOf<PollingSource, testing::kNoUnreadable> {
 public:
  [[nodiscard]] std::string config() const override { return by_n(); }
  Lines rows() override { return db_("SELECT to_json(t) FROM t ORDER BY n"); }
  void fail_request(std::size_t n) override { polls_until_failure_ = static_cast<int>(n); }
  void wait_for_rows() override {
    if (polls_until_failure_-- == 0) db_.disconnect_connectors();
    db_.await("SELECT count(*) = 0 FROM pg_stat_activity WHERE application_name LIKE 'sluice%' AND state <> 'idle'");
  }
  void hang() override { db_("BEGIN; LOCK t"); }
  bool wait_until_hanging(std::chrono::milliseconds /*wait_max*/) override { return db_.blocks_somebody(); }
  void let_go() override { db_("ROLLBACK"); }

 private:
  Client db_ = fresh_database("CREATE TABLE t AS SELECT generate_series(1, 17) n");
  int polls_until_failure_ = -1;
};
SLUICE_SOURCE_CONFORMANCE(PollingConformance, PolledTable);

Lines take(testing::SourceDriver& source, std::uint32_t limit = 100) {
  const auto report = source.poll({.max_records = limit});
  EXPECT_EQ(problem(report.failure), "");
  Lines payloads;
  for (const auto& record : report.records) payloads.push_back(record.payload.value());
  if (report.result_requested) {
    EXPECT_EQ(problem(source.ack()), "");
  }
  return payloads;
}

TEST(PollingSource, EqualCursorsSurvivePageBordersAndRestarts) {
  const Client db = fresh_database("CREATE TABLE t AS SELECT id, round(id / 7, id) n FROM generate_series(0, 20) id");
  const std::string config = by_n(R"("query": "SELECT * FROM t -- all\n;", "wait_for_transactions": false)");
  testing::SourceOf<PollingSource> first;
  ASSERT_EQ(problem(first->open(config)), "");
  EXPECT_EQ(take(*first, 9).size(), 9U);
  testing::SourceOf<PollingSource> second;
  ASSERT_EQ(problem(second->open(config, first->stored_state())), "");
  EXPECT_EQ(take(*second).size(), 14U) << "the interrupted group of seven and the last one";
}

TEST(PollingSource, WaitsForALateCommit) {
  const Client db = fresh_database("CREATE TABLE t (n serial PRIMARY KEY)");
  testing::SourceOf<PollingSource> source;
  ASSERT_EQ(problem(source->open(by_n())), "");
  const Client slow;
  slow("BEGIN; INSERT INTO t DEFAULT VALUES");
  db("INSERT INTO t DEFAULT VALUES");
  EXPECT_EQ(take(*source), Lines{});
  slow("COMMIT");
  EXPECT_EQ(take(*source), (Lines{R"({"n":1})", R"({"n":2})"}));
}

TEST(PollingSource, ReportsUnusableCursors) {
  const Client db = fresh_database("CREATE TABLE t (n int); CREATE TABLE u (m int)");
  testing::SourceOf<PollingSource> source;
  EXPECT_THAT(problem(source->open(by_n(R"("table": "u")"))), HasSubstr("no column \"n\""));
  EXPECT_THAT(problem(source->open(by_n(), R"({"table":"u","columns":["n"],"cursor":["5"]})")), HasSubstr("different `table`"));
  ASSERT_EQ(problem(source->open(by_n())), "");
  EXPECT_EQ(source.host().conditions().at(0).code, "postgres.nullable_cursor");
}

TEST(PollingSource, WarnsAboutARoundedCursor) {
  const Client db = fresh_database("CREATE TABLE t (n timestamp(0) NOT NULL)");
  testing::SourceOf<PollingSource> source;
  ASSERT_EQ(problem(source->open(by_n())), "");
  EXPECT_EQ(source.host().conditions().at(0).code, "postgres.coarse_cursor");
}

}  // namespace
}  // namespace sluice::postgres
