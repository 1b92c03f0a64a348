// SPDX-License-Identifier: Apache-2.0
#include "cdc_source.hpp"

#include <thread>

#include <sluice/json_document.hpp>

#include "database.hpp"

namespace sluice::postgres {
namespace {

constexpr std::string_view kTableT = R"("tables": ["t"], "publication": "p", "slot": "s", "idle_interval": "10ms")";
constexpr std::string_view kPublished = R"("publication": "p", "slot": "s")";
constexpr const char* kSlotIsFree = "SELECT count(*) = 0 FROM pg_replication_slots WHERE active";

// The expected events are built from what PostgreSQL's own SQL interface reports about the slot.
class ChangeBacklog final : public testing::SourceSubjectOf<CdcSource, testing::kNoUnreadable> {
 public:
  ChangeBacklog() {
    db_("SELECT pg_create_logical_replication_slot('original', 'pgoutput')");
    db_("SELECT pg_copy_logical_replication_slot('original', 's')");
    db_("INSERT INTO t SELECT generate_series(1, 17)");
  }
  [[nodiscard]] std::string config() const override {
    db_.await(kSlotIsFree);
    return settings(fmt::format(R"({}, "snapshot": false)", kPublished));
  }
  Lines rows() override {
    return db_(R"(
        WITH m AS (SELECT * FROM pg_logical_slot_peek_binary_changes(
                     'original', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')),
          b AS (SELECT ('x' || encode(substr(data, 2, 8), 'hex'))::bit(64)::bigint commit_lsn,
                  ('x' || encode(substr(data, 10, 8), 'hex'))::bit(64)::bigint / 1000 + 946684800000 ms
                FROM m WHERE get_byte(data, 0) = ascii('B'))
        SELECT format('{"before":null,"after":{"n":%s},"source":{"connector":"postgresql","name":"s","db":"postgres","schema":"public",'
                      '"table":"t","snapshot":"false","txId":%s,"ts_ms":%s,"lsn":%s,"commit_lsn":%s,"index":%s},"op":"c","ts_ms":%s}',
                      rank() OVER w, xid, ms, lsn - '0/0', commit_lsn, 2 * rank() OVER w, ms)
        FROM m, b WHERE get_byte(data, 0) = ascii('I') WINDOW w AS (ORDER BY lsn))");
  }
  void fail_request(std::size_t n) override {
    db_("SELECT pg_drop_replication_slot('s'); SELECT pg_copy_logical_replication_slot('original', 's')");
    polls_until_failure_ = static_cast<int>(n);
  }
  void wait_for_rows() override {
    if (polls_until_failure_-- == 0) db_.disconnect_connectors();
  }
  void hang() override { db_("BEGIN; LOCK pg_publication"); }
  bool wait_until_hanging(std::chrono::milliseconds /*wait_max*/) override { return db_.blocks_somebody(); }
  void let_go() override { db_("ROLLBACK"); }

 private:
  Client db_ = fresh_database("CREATE TABLE t (n int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t");
  int polls_until_failure_ = -1;
};
SLUICE_SOURCE_CONFORMANCE(CdcConformance, ChangeBacklog);

class Cdc : public ::testing::Test {
 protected:
  // Opens a new instance with the stored state.
  std::string open(std::string_view members = kTableT) { return open_with(settings(members)); }
  std::string open_with(const std::string& config) {
    source_.emplace();
    db_.await(kSlotIsFree);
    return problem(source().open(config, state_));
  }
  testing::SourceDriver& source() { return **source_; }

  // Polls until `done`, acknowledging everything. Returns the events as "topic op after".
  Lines take_until(const std::function<bool(const Lines&)>& done) {
    Lines events;
    JsonDocument document;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!done(events)) {
      if (std::chrono::steady_clock::now() > deadline) throw std::runtime_error("timed out after " + ::testing::PrintToString(events));
      const auto report = source().poll({.max_records = 1, .wait = Duration(20)});
      if (report.failure || (report.result_requested && source().ack())) throw std::runtime_error(problem(report.failure));
      state_ = source().stored_state();
      for (const auto& record : report.records) {
        const JsonValue event = document.parse(record.payload.value_or(R"({"op":"tombstone"})"));
        event["after"].append_json(events.emplace_back(fmt::format("{} {} ", record.topic, event["op"].text())));
      }
    }
    return events;
  }
  Lines take(std::size_t count) {
    return take_until([&](const Lines& events) { return events.size() == count; });
  }
  std::string slot_reached_wal_end() {
    return fmt::format("SELECT confirmed_flush_lsn >= '{}' FROM pg_replication_slots WHERE slot_name = 's'",
                       db_("SELECT pg_current_wal_flush_lsn()").at(0));
  }
  Lines catch_up() {
    const std::string reached = slot_reached_wal_end();
    return take_until([&](const Lines&) { return db_.holds(reached); });
  }

  Client db_ = fresh_database("CREATE TABLE t (n int PRIMARY KEY); INSERT INTO t VALUES (1), (2)");
  std::optional<testing::SourceOf<CdcSource>> source_;
  std::optional<std::string> state_;
};

TEST_F(Cdc, AnInterruptedSnapshotResumesAfterItsLastChunk) {
  db_("INSERT INTO t VALUES (3), (4), (5)");
  const std::string in_pairs = fmt::format(R"({}, "snapshot_chunk_rows": 2)", kTableT);
  ASSERT_EQ(open(in_pairs), "");
  EXPECT_EQ(take(4).back(), R"(public.t r {"n":3})");
  db_("DELETE FROM t WHERE n = 4");
  ASSERT_EQ(open(in_pairs), "");
  EXPECT_EQ(take(4), (Lines{"public.t d null", "public.t tombstone null", R"(public.t r {"n":3})", R"(public.t r {"n":5})"}));
}

TEST_F(Cdc, AnInterruptedTableWithoutAKeyStartsAgain) {
  db_("ALTER TABLE t DROP CONSTRAINT t_pkey, REPLICA IDENTITY FULL");
  ASSERT_EQ(open(), "");
  take(2);
  db_("INSERT INTO t VALUES (3); DELETE FROM t WHERE n = 1");
  ASSERT_EQ(open(), "");
  EXPECT_EQ(take(2), (Lines{R"(public.t c {"n":3})", "public.t d null"}));
  EXPECT_EQ(take(3), (Lines{"public.t t null", R"(public.t r {"n":2})", R"(public.t r {"n":3})"}));
  EXPECT_EQ(catch_up(), Lines{});
}

TEST_F(Cdc, ARewrittenTableIsReadAgainAndEndsWithAMarker) {
  ASSERT_EQ(open(), "");
  take(3);
  db_("ALTER TABLE t ALTER n TYPE bigint USING n * 10");
  EXPECT_EQ(take(4), (Lines{"public.t t null", R"(public.t r {"n":10})", R"(public.t r {"n":20})", "public.t tombstone null"}));
}

// The commit is in the stream, but no snapshot sees it until the missing standby is given up.
TEST_F(Cdc, ASnapshotWaitsForAStreamedTransactionThatIsNotVisibleYet) {
  const auto set_standby = [&](const char* name) {
    db_(fmt::format("ALTER SYSTEM SET synchronous_standby_names = '{}'", name));
    db_("SELECT pg_reload_conf()");
    db_.await(fmt::format("current_setting('synchronous_standby_names') = '{}'", name));
  };
  ASSERT_EQ(open(), "");
  take(3);
  set_standby("absent");
  // The checkpointer applies the setting a moment after the sessions do.
  db_("CHECKPOINT");
  std::jthread writer([] { Client()("DELETE FROM t WHERE n = 1"); });
  EXPECT_EQ(take(2).front(), "public.t d null");
  ASSERT_EQ(open(), "");
  EXPECT_EQ(problem(source().act("snapshot", R"({"table": "public.t"})").failure), "");
  int polls = 0;
  EXPECT_THAT(take_until([&](const Lines&) { return ++polls > 30; }), ::testing::Each("public.t t null"));
  set_standby("");
  const Lines events = take_until([](const Lines& taken) { return !taken.empty() && taken.back() == "public.t tombstone null"; });
  EXPECT_THAT(events, ::testing::Contains(R"(public.t r {"n":2})"));
  EXPECT_THAT(events, ::testing::Not(::testing::Contains(R"(public.t r {"n":1})")));
}

TEST_F(Cdc, ANewTableGetsASnapshotWithItsRowFilterAndColumnList) {
  db_("CREATE PUBLICATION p FOR TABLE t");
  ASSERT_EQ(open(kPublished), "");
  take(3);
  db_("CREATE TABLE u (n int PRIMARY KEY, hidden text); INSERT INTO u TABLE t; ALTER PUBLICATION p ADD TABLE u (n) WHERE (n > 1)");
  db_("INSERT INTO u VALUES (3); INSERT INTO t VALUES (3)");
  EXPECT_EQ(take(2), (Lines{R"(public.u c {"n":3})", R"(public.t c {"n":3})"}));
  EXPECT_EQ(take(3), (Lines{"public.u t null", R"(public.u r {"n":2})", R"(public.u r {"n":3})"}));
}

TEST_F(Cdc, AKeyChangeIsADeleteATombstoneAndACreate) {
  ASSERT_EQ(open(), "");
  take(3);
  db_("UPDATE t SET n = 9 WHERE n = 1");
  take(1);
  ASSERT_EQ(open(), "");
  EXPECT_EQ(take(3), (Lines{"public.t d null", "public.t tombstone null", R"(public.t c {"n":9})"}));
}

TEST_F(Cdc, BackpressureKeepsTheConnectionAndConfirmsNothing) {
  ASSERT_EQ(open_with(fmt::format(R"({{"connection": "dbname=postgres options=-cwal_sender_timeout=2s", {}}})", kTableT)), "");
  take(3);
  db_("INSERT INTO t VALUES (3)");
  const std::string confirmed = slot_reached_wal_end();
  while (source().poll({.wait = Duration(20)}).records.empty()) {
    if (source().batches_in_flight() > 0) {
      ASSERT_EQ(problem(source().ack()), "");
    }
  }
  db_.await("SELECT bool_or(reply_time > backend_start + '2.5s') FROM pg_stat_replication");
  EXPECT_FALSE(db_.holds(confirmed));
  ASSERT_EQ(problem(source().ack()), "");
  EXPECT_EQ(catch_up(), Lines{});
}

TEST_F(Cdc, ATableThatLeftThePublicationIsReadAgain) {
  ASSERT_EQ(open(), "");
  take(3);
  db_("CREATE TABLE other ()");
  catch_up();
  db_("ALTER PUBLICATION p DROP TABLE t");
  db_("INSERT INTO t VALUES (3)");
  EXPECT_EQ(take(4).back(), R"(public.t r {"n":3})");
}

TEST_F(Cdc, AnIdleSlotAdvances) {
  ASSERT_EQ(open(), "");
  take(3);
  db_("CREATE TABLE other AS SELECT generate_series(1, 1000)");
  EXPECT_EQ(catch_up(), Lines{});
}

TEST_F(Cdc, ALostSlotIsAnErrorUntilTheSlotIsRenamed) {
  ASSERT_EQ(open(), "");
  take(3);
  db_.disconnect_connectors();
  db_("SELECT pg_drop_replication_slot('s')");
  EXPECT_THAT(open(), HasSubstr("postgres.slot_lost: replication slot s no longer exists"));
  db_("SELECT pg_create_logical_replication_slot('s', 'pgoutput')");
  EXPECT_THAT(open(), HasSubstr("past the stored position"));
  ASSERT_EQ(open(R"("publication": "p", "slot": "s2")"), "");
  EXPECT_EQ(take(3).front(), "public.t t null");
}

TEST_F(Cdc, OpenChecksTheSetupAndChangesNothing) {
  EXPECT_EQ(open(), "");
  EXPECT_EQ(db_("SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication"), Lines{});
  db_("ALTER TABLE t DROP CONSTRAINT t_pkey");
  EXPECT_THAT(open(), HasSubstr("no replica identity"));
  db_("CREATE PUBLICATION p FOR TABLE t; DROP ROLE IF EXISTS r; CREATE USER r PASSWORD 'x'; GRANT USAGE ON SCHEMA public TO r");
  const std::string as_r = fmt::format(R"({{"connection": "dbname=postgres user=r", "password": "x", {}}})", kTableT);
  EXPECT_THAT(open_with(as_r), HasSubstr("replication"));
  db_("ALTER ROLE r REPLICATION");
  EXPECT_THAT(open_with(as_r), HasSubstr("may not read table"));
  db_("GRANT SELECT ON t TO r");
  ASSERT_EQ(open_with(as_r), "");
  EXPECT_EQ(source_->host().conditions().at(0).code, "postgres.replica_identity");
  take(3);
  db_("INSERT INTO t VALUES (3)");
  EXPECT_EQ(take(1), Lines{R"(public.t c {"n":3})"});
}

}  // namespace
}  // namespace sluice::postgres
