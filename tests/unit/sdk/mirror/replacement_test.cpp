// SPDX-License-Identifier: Apache-2.0
// Migrations that build a new table and rename it over the old one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/sdk/mirror/model_sink.hpp"

namespace sluice::mirror::simulation {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;

// The second parameter puts all tables into one topic.
class ReplacementTest : public ::testing::TestWithParam<std::tuple<Atomicity, bool>> {
 protected:
  ReplacementTest() {
    source.finish_snapshots();
    sink.drain();
  }

  ModelSource::SourceTable& build(const std::string& name) {
    ModelSource::SourceTable& table = source.create_table(/*has_key=*/true, 2);
    table.name = name;
    source.finish_snapshots();
    source.insert(table, "\"streamed\"");
    return table;
  }
  void rename_over_t1(ModelSource::SourceTable& table) {
    source.drop_table(std::exchange(current, &table)->id);
    table.name = "t1";
    source.request_snapshot("public.t1");
  }
  // The topic of the new name goes first.
  void finish() {
    source.finish_snapshots();
    sink.deliver(std::get<1>(GetParam()) ? "all" : "public.t1", SIZE_MAX);
    sink.drain();
    EXPECT_EQ(rows_of(db, "t1"), source.rows_of(*current));
  }
  void expect_no_debris() {
    finish();
    EXPECT_THAT(db.tables, ElementsAre(Key("t1")));
    EXPECT_THAT(sink.conditions(), IsEmpty());
  }
  void expect_left_over(const std::string& reason) {
    const auto rows = rows_of(db, "new");
    finish();
    EXPECT_EQ(rows_of(db, "new"), rows);
    ASSERT_THAT(sink.conditions(), ElementsAre("mirror.dropped public.new"));
    EXPECT_THAT(sink.host.conditions().at(0).text, HasSubstr(reason));
  }

  std::mt19937_64 random{1};  // NOLINT(bugprone-random-generator-seed): the tests do not depend on its values
  Database db{.atomicity = std::get<0>(GetParam())};
  ModelSource source{random, /*whole_transactions=*/std::get<1>(GetParam())};
  ModelSource::SourceTable* current = &source.create_table(/*has_key=*/true, 3);
  ModelSink sink{db, source.topics};
};

TEST_P(ReplacementTest, TheOldNameGoes) {
  ModelSource::SourceTable& table = build("new");
  sink.drain();
  rename_over_t1(table);
  expect_no_debris();
}

TEST_P(ReplacementTest, ACopyWithAForeignRowStays) {
  ModelSource::SourceTable& table = build("new");
  sink.drain();
  sink.stop();
  db.tables.at("new").rows["foreign"] = {{"id", "99"}};
  rename_over_t1(table);
  expect_left_over("rows that the mirror did not write");
}

TEST_P(ReplacementTest, TheOldNameGoesDuringItsReload) {
  ModelSource::SourceTable& table = build("new");
  source.request_snapshot("public.new");
  source.advance_snapshot(table);
  sink.drain();
  table.phase = cdc::Phase::kStreaming;
  rename_over_t1(table);
  expect_no_debris();
}

TEST_P(ReplacementTest, ACopyThatAViewReadsStays) {
  ModelSource::SourceTable& table = build("new");
  sink.drain();
  db.viewed.insert("new");
  rename_over_t1(table);
  expect_left_over("a view reads it");
}

TEST_P(ReplacementTest, ASinkThatMissedSeveralMigrationsLeavesNothing) {
  ModelSource::SourceTable& first = build("new");
  sink.drain();
  rename_over_t1(first);
  for (const char* const name : {"new", "other", "new"}) {
    source.finish_snapshots();
    rename_over_t1(build(name));
  }
  expect_no_debris();
}

TEST_P(ReplacementTest, ATableThatIsReplacedBeforeItsSnapshotLeavesNothing) {
  ModelSource::SourceTable& seen = build("seen");
  sink.drain();
  ModelSource::SourceTable& unseen = build("unseen");
  ModelSource::SourceTable& last = build("last");
  for (ModelSource::SourceTable* const table : {&seen, &unseen, &last}) rename_over_t1(*table);
  expect_no_debris();
}

TEST_P(ReplacementTest, ACrashAtAnyPointLeavesNothing) {
  for (int crash_at = 0, points = 1; crash_at <= points; ++crash_at) {
    SCOPED_TRACE(crash_at);
    ModelSource::SourceTable& table = build("new");
    sink.drain();
    rename_over_t1(table);
    source.finish_snapshots();
    points = 0;
    db.fault_point = [&] {
      if (points++ >= crash_at) throw std::runtime_error("crash");
    };
    try {
      sink.drain();
    } catch (const std::runtime_error&) {
      ++points;
    }
    db.fault_point = [] {};
    sink.stop();
    expect_no_debris();
  }
}

INSTANTIATE_TEST_SUITE_P(Targets, ReplacementTest,
                         ::testing::Combine(::testing::Values(Atomicity::kNone, Atomicity::kTransaction, Atomicity::kPerTable),
                                            ::testing::Bool()));

class SlowReplacementTest : public ReplacementTest {};

TEST_P(SlowReplacementTest, ACopyStaysIfTheSinkHasStoppedCountingItsRows) {
  ModelSource::SourceTable& table = build("new");
  for (int commit = 0; commit <= 1000; ++commit) {
    source.insert(table, "\"slow\"");
    sink.deliver("all", SIZE_MAX);
  }
  sink.drain();
  rename_over_t1(table);
  expect_left_over("cannot tell");
}

INSTANTIATE_TEST_SUITE_P(Targets, SlowReplacementTest, ::testing::Values(std::tuple(Atomicity::kNone, true)));

}  // namespace
}  // namespace sluice::mirror::simulation
