// SPDX-License-Identifier: Apache-2.0
// Migrations that build a new table and rename it over the old one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sluice/change/working_table.hpp>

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
  // The snapshot repeats rows, as after a crash, and meets an insert and the assignment of another topic.
  ModelSource::SourceTable& build_with_repeats(const std::string& name) {
    ModelSource::SourceTable& table = source.create_table(/*has_key=*/true, 6);
    table.name = name;
    source.advance_snapshot(table);
    source.insert(table, "\"early\"");
    source.advance_snapshot(table);
    sink.drain();
    source.topics["public.later"];
    sink.drain();
    for (const ModelSource::Values& row : table.rows) table.unread.insert(row.at(ModelSource::kId));
    source.finish_snapshots();
    sink.drain();
    return table;
  }
  void vacate(const std::string& name, int id, cdc::Vacancy vacancy) {
    source.mark({.id = id, .name = name}, cdc::Marker::Kind::kGone);
    source.topics.at(std::get<1>(GetParam()) ? "all" : "public." + name)
        .back()
        .headers.emplace_back(cdc::kVacatedHeader, header_of(vacancy));
  }
  void expect_left_over(const std::string& reason, const std::string& name = "new") {
    const auto rows = rows_of(db, name);
    finish();
    EXPECT_EQ(rows_of(db, name), rows);
    ASSERT_THAT(sink.conditions(), ElementsAre("mirror.dropped public." + name));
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

TEST_P(ReplacementTest, AWorkingTableGoesAlthoughItsSnapshotRepeatedRows) {
  rename_over_t1(build_with_repeats("new"));
  expect_no_debris();
}

TEST_P(ReplacementTest, RepeatedRowsHideNoForeignRowInAWorkingTable) {
  ModelSource::SourceTable& table = build_with_repeats("new");
  sink.stop();
  db.tables.at("new").rows["foreign"] = {{"id", "99"}};
  rename_over_t1(table);
  expect_left_over("rows that the mirror did not write");
}

TEST_P(ReplacementTest, ARestartDuringTheSnapshotHidesNoForeignRow) {
  ModelSource::SourceTable& table = source.create_table(/*has_key=*/true, 2);
  table.name = "new";
  source.advance_snapshot(table);
  source.insert(table, "\"early\"");
  table.unread.insert(table.rows.back().at(ModelSource::kId));
  sink.drain();
  sink.stop();
  source.finish_snapshots();
  sink.drain();
  sink.stop();
  db.tables.at("new").rows["foreign"] = {{"id", "99"}};
  rename_over_t1(table);
  expect_left_over("rows that the mirror did not write");
}

TEST_P(ReplacementTest, AnotherTableStaysIfItsSnapshotRepeatedRows) {
  rename_over_t1(build_with_repeats("stage"));
  expect_left_over("cannot tell", "stage");
}

TEST_P(ReplacementTest, AVacatedNameGoes) {
  const int id = build("new").id;
  sink.drain();
  vacate("new", id, cdc::Vacancy::kRenamed);
  source.tables.erase(id);
  expect_no_debris();
}

TEST_P(ReplacementTest, ANameThatASuccessorHasTakenAndLeftGoes) {
  for (const bool has_moved_first : {false, true}) {
    ModelSource::SourceTable& table = build("new");
    sink.drain();
    table.swapped = true;
    rename_over_t1(table);
    if (has_moved_first) finish();
    vacate("new", 0, cdc::Vacancy::kRenamed);
    sink.drain();
    expect_no_debris();
  }
}

TEST_P(ReplacementTest, AVacatedNameStaysIfItsTableMayHaveBeenDropped) {
  const int id = build("new").id;
  sink.drain();
  vacate("new", id, cdc::Vacancy::kUnknown);
  source.tables.erase(id);
  expect_left_over("renamed over another or dropped");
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

class SlowReplacementTest : public ReplacementTest {
 protected:
  void migrate_slowly(const std::string& name) {
    ModelSource::SourceTable& table = build(name);
    for (int commit = 0; commit <= 1000; ++commit) {
      source.insert(table, "\"slow\"");
      sink.deliver("all", SIZE_MAX);
    }
    sink.drain();
    rename_over_t1(table);
  }
};

TEST_P(SlowReplacementTest, AWorkingTableGoesAfterAnyNumberOfCommits) {
  migrate_slowly("_t1_new");
  expect_no_debris();
}

TEST_P(SlowReplacementTest, AnotherCopyStaysIfTheSinkHasStoppedCountingItsRows) {
  migrate_slowly("stage");
  expect_left_over("cannot tell", "stage");
}

INSTANTIATE_TEST_SUITE_P(Targets, SlowReplacementTest, ::testing::Values(std::tuple(Atomicity::kNone, true)));

TEST(WorkingNameTest, AddsOnlyKnownWordsToTheTablesName) {
  for (const char* const name :
       {"user_roles_new", "_user_roles_gho", "_alembic_tmp_user_roles", "tmp_recreate__user_roles", "UserRolesNew", "user_roles_tmp1"})
    EXPECT_TRUE(cdc::is_working_name_of(name, "user_roles")) << name;
  for (const char* const name : {"user_roles", "user_roles_old", "new_user_roles_log", "user_new_roles", "user_roles_dbt",
                                 "user_roles_2026_new", "user_rolesnew", ""})
    EXPECT_FALSE(cdc::is_working_name_of(name, "user_roles")) << name;
  EXPECT_FALSE(cdc::is_working_name_of("new", "_"));
  EXPECT_FALSE(cdc::is_working_name("news"));
}

}  // namespace
}  // namespace sluice::mirror::simulation
