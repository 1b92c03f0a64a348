// SPDX-License-Identifier: Apache-2.0
// Renames, reloads and checkpoints that a fault or a held table interrupts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/sdk/mirror/model_sink.hpp"

namespace sluice::mirror::simulation {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Key;
using ::testing::Not;
using ::testing::UnorderedElementsAre;

class InterruptionTest : public ::testing::Test {
 protected:
  InterruptionTest() { source.finish_snapshots(); }

  // The sink restarts, and reads the new name's topic before the rest of the old one's.
  void rename_after_crash() {
    sink.stop();
    source.rename_table(table);
    source.finish_snapshots();
    sink.deliver("public.t1r", SIZE_MAX);
    sink.drain();
    EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
  }
  void deliver_until_outage(const std::string& topic, const std::function<bool()>& fails) {
    db.fault_point = [&] {
      if (fails()) throw ConnectorError("memory.outage", "the connection is lost");
    };
    EXPECT_THROW(sink.deliver(topic, SIZE_MAX), ConnectorError);
    db.fault_point = [] {};
  }

  std::mt19937_64 random{1};  // NOLINT(bugprone-random-generator-seed): the tests do not depend on its values
  Database db;
  ModelSource source{random, /*whole_transactions=*/false};
  ModelSource::SourceTable& table = source.create_table(/*has_key=*/true, 3);
  ModelSink sink{db, source.topics};
  const std::string staging = staging_table({.table = "t1"});
};

TEST_F(InterruptionTest, TheEndOfAHeldSnapshotDoesNotPublishThePartialReloadOfTheOldName) {
  db.atomicity = Atomicity::kTransaction;
  db.rejects_poison = true;
  ModelSource one_topic{random, /*whole_transactions=*/true};
  ModelSource::SourceTable& renamed = one_topic.create_table(/*has_key=*/true, 3);
  ModelSink mirror{db, one_topic.topics};
  one_topic.finish_snapshots();
  const auto before = one_topic.rows_of(renamed);
  one_topic.request_snapshot("public.t1");
  one_topic.finish_snapshots();
  one_topic.topics["all"].resize(renamed.loaded_at.value().second + 1);  // the reload has only begun
  mirror.drain();
  ASSERT_THAT(mirror.conditions(), ElementsAre("mirror.reloading t1"));
  one_topic.rename_table(renamed);
  renamed.rows.back()[ModelSource::kLabel] = "\"poison\"";
  one_topic.finish_snapshots();
  mirror.deliver("all", SIZE_MAX);
  ASSERT_THAT(mirror.conditions(), Contains("mirror.held t1r"));
  EXPECT_EQ(rows_of(db, "t1"), before);
  db.rejects_poison = false;
  mirror.drain();
  EXPECT_EQ(rows_of(db, "t1r"), one_topic.rows_of(renamed));
  EXPECT_THAT(mirror.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, AnUncommittedCopyUnderASkippedNameIsReportedAndNeedsNoSnapshot) {
  db.atomicity = Atomicity::kPerTable;
  source.mark(table, cdc::Marker::Kind::kBulk);
  sink.deliver("public.t1", SIZE_MAX);
  ASSERT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1"));
  rename_after_crash();
  EXPECT_THAT(db.tables, ElementsAre(Key("t1"), Key("t1r")));
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.dropped public.t1"));
}

TEST_F(InterruptionTest, TheCopyOfAnAdoptedTableUnderASkippedNameIsReported) {
  sink.drain();
  sink.stop();
  db.state.clear();
  db.predecessor = Predecessor{.tables = {"public.t1"}};
  sink.drain();
  source.insert(table, "\"new\"");
  rename_after_crash();
  EXPECT_THAT(db.tables, ElementsAre(Key("t1"), Key("t1r")));
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.dropped public.t1"));
  EXPECT_THAT(sink.host.tables(), ElementsAre(::testing::Field(&TableStatus::name, "public.t1r")));
}

TEST_F(InterruptionTest, AnotherTableWithASkippedNameIsNotReported) {
  MemoryTarget(db).create({.name = "t1"});
  rename_after_crash();
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, AnUncommittedStagingTableIsDroppedAlthoughItsTargetIsGone) {
  sink.drain();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  deliver_until_outage("public.t1", [&] { return db.tables.contains(staging); });
  db.tables.erase("t1");
  rename_after_crash();
  EXPECT_THAT(db.tables, ElementsAre(Key("t1r")));
}

TEST_F(InterruptionTest, TheReloadOfAnOldNameWaitsOnceARenameHasGivenItUp) {
  sink.drain();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.deliver("public.t1", sink.lag("public.t1") - 1);
  source.rename_table(table);
  source.finish_snapshots();
  deliver_until_outage("public.t1r", [&] { return !db.tables.contains(staging); });
  sink.deliver("public.t1", 1);
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.held t1"));
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, TheReloadOfAnOldNameWaitsForARenameWhoseNewTargetWasDropped) {
  sink.drain();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.deliver("public.t1", 1);
  source.rename_table(table);
  source.finish_snapshots();
  deliver_until_outage("public.t1r", [&] { return db.tables.contains(staging_table({.table = "t1r"})); });
  db.tables.erase("t1r");
  sink.deliver("public.t1", 1);
  EXPECT_THAT(sink.host.conditions(), ElementsAre(::testing::Field(&Condition::text, HasSubstr("is being renamed"))));
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, AnInterruptedPublicationAndAnInterruptedRenameDoNotEmptyTheTable) {
  sink.drain();
  table.key = ModelSource::kAlternateId;
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  deliver_until_outage("public.t1", [&] { return db.tables.at("t1").rows.begin()->first.starts_with('-'); });
  source.rename_table(table);
  source.finish_snapshots();
  deliver_until_outage("public.t1r", [&] { return !db.tables.contains(staging); });
  sink.deliver("public.t1", SIZE_MAX);
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, AMissingRowIsReportedAlthoughALaterRequestOfItsBatchIsRejected) {
  db.rejects_poison = true;
  ModelSource one_topic{random, /*whole_transactions=*/true};
  ModelSource::SourceTable& first = one_topic.create_table(/*has_key=*/true, 0);
  ModelSource::SourceTable& second = one_topic.create_table(/*has_key=*/true, 0);
  ModelSink mirror{db, one_topic.topics};
  one_topic.finish_snapshots();
  mirror.drain();
  one_topic.insert(first, "\"a\"");
  // An update that leaves out a TOAST column, and whose row the target lacks.
  std::string& event = one_topic.topics["all"].back().payload.value();
  event.replace(event.find(R"("op":"c")"), 8, R"("op":"u")").insert(event.find(R"("unchanged":[)") + 13, R"("label")");
  one_topic.insert(second, "\"poison\"");
  mirror.drain();
  EXPECT_THAT(mirror.conditions(), UnorderedElementsAre("mirror.incomplete public.t1", "mirror.held t2"));
}

TEST_F(InterruptionTest, TheNextWriteShowsWhatACommitWithoutAResponseHasDone) {
  db.atomicity = Atomicity::kTransaction;
  deliver_until_outage("public.t1", [&] { return db.tables.contains("t1"); });
  sink.deliver("public.t1", SIZE_MAX);
  EXPECT_THAT(sink.host.tables(), ElementsAre(::testing::Field(&TableStatus::name, "public.t1")));
}

TEST_F(InterruptionTest, ARenameThatHadOnlyBegunDoesNotLaterTakeTheTargetOfAnotherTable) {
  sink.drain();
  source.rename_table(table);
  source.finish_snapshots();
  deliver_until_outage("public.t1r", [&] { return db.state.contains("table:t1r"); });
  source.rename_table(table);
  ModelSource::SourceTable& successor = source.create_table(/*has_key=*/true, 1);
  successor.name = "t1";
  source.create_table(/*has_key=*/true, 2).name = "t1r";
  source.finish_snapshots();
  for (const char* topic : {"public.t1rr", "public.t1", "public.t1r"}) sink.deliver(topic, SIZE_MAX);
  EXPECT_THAT(db.tables, ElementsAre(Key("t1"), Key("t1r"), Key("t1rr")));
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(successor));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, ARenameEndsTheConditionsOfATableThatAnUncommittedAttemptHasAbandoned) {
  source.mark(table, cdc::Marker::Kind::kBulk);
  sink.drain();
  ASSERT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1"));
  source.rename_table(table);
  table.swapped = true;
  source.finish_snapshots();
  deliver_until_outage("public.t1r", [&] { return db.tables.contains("t1r"); });
  sink.stop();
  table.swapped = false;
  source.rename_table(table);
  source.finish_snapshots();
  sink.deliver("public.t1rr", 1);
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.reloading t1rr"));
}

TEST_F(InterruptionTest, ATableThatTwoUncommittedRenamesHaveMovedDoesNotCountAsDropped) {
  sink.drain();
  db.rejects_poison = true;
  table.rows.back()[ModelSource::kLabel] = "\"poison\"";
  for (int i = 0; i < 2; ++i) {
    source.rename_table(table);
    source.finish_snapshots();
  }
  sink.deliver("public.t1r", SIZE_MAX);
  deliver_until_outage("public.t1rr", [&] { return db.tables.contains("t1rr"); });
  sink.stop();
  sink.maintain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.held t1r"));
}

TEST_F(InterruptionTest, AnInterruptedRenameDoesNotHoldATableThatReturnsToItsNameInASwap) {
  sink.drain();
  source.rename_table(table);
  source.finish_snapshots();
  deliver_until_outage("public.t1r", [&] { return !db.tables.contains("t1"); });
  sink.stop();
  table.name = "t1";
  table.swapped = true;
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.dropped public.t1r"));
}

TEST_F(InterruptionTest, AnInterruptedRedefinitionLeavesNoStagingTableAfterItsTargetIsDropped) {
  table.rows.clear();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.drain();
  table.key = ModelSource::kAlternateId;
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.drain();
  source.insert(table, "\"new\"");
  deliver_until_outage("public.t1", [&] { return db.tables.contains(staging); });
  db.tables.erase("t1");
  sink.drain();
  EXPECT_THAT(db.tables, ElementsAre(Key("t1")));
}

TEST_F(InterruptionTest, TheStagingTableOfAHeldStartIsDroppedByASnapshotThatNeedsNone) {
  sink.drain();
  db.rejects_poison = true;
  source.insert(table, "\"poison\"");
  table.rows.erase(table.rows.begin(), table.rows.end() - 1);
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.deliver("public.t1", SIZE_MAX);
  ASSERT_THAT(db.tables, Contains(Key(staging)));
  db.rejects_poison = false;
  db.tables.at("t1").rows.clear();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.drain();
  EXPECT_THAT(db.tables, ElementsAre(Key("t1")));
}

TEST_F(InterruptionTest, ASnapshotCuresARowThatWasMissedEarlierInItsBatch) {
  const std::size_t loaded = source.topics["public.t1"].size();
  source.insert(table, "\"new\"");
  source.topics["public.t1"].back().payload =
      R"({"after":{"id":1,"alt":-1,"label":null,"a":null},"unchanged":["label"],"source":{"schema":"public","table":"t1"},"op":"u"})";
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  for (const Atomicity atomicity : {Atomicity::kNone, Atomicity::kTransaction, Atomicity::kPerTable}) {
    Database target{.atomicity = atomicity};
    ModelSink mirror{target, source.topics};
    mirror.deliver("public.t1", loaded);
    mirror.checkpoint();
    mirror.stop();
    target.tables.at("t1").rows.clear();
    mirror.drain();
    EXPECT_EQ(rows_of(target, "t1"), source.rows_of(table));
    EXPECT_THAT(mirror.conditions(), IsEmpty()) << static_cast<int>(atomicity);
  }
}

TEST_F(InterruptionTest, AChangeThatAReloadHasMissedOutlastsTheLossOfItsTarget) {
  sink.drain();
  source.request_snapshot("public.t1");
  source.advance_snapshot(table);
  source.mark(table, cdc::Marker::Kind::kBulk);
  sink.drain();
  sink.stop();
  db.tables.erase("t1");
  source.finish_snapshots();
  sink.drain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1"));
  EXPECT_TRUE(sink.host.tables().at(0).needs_snapshot);
}

TEST_F(InterruptionTest, AHalfDoneRenameOfAFieldIsCompletedAfterARenameOfItsTable) {
  db.has_columns = false;
  sink.drain();
  source.rename_column(table, ModelSource::kLabel, "title");
  source.mark(table, cdc::Marker::Kind::kSchema);
  deliver_until_outage("public.t1", [&] { return db.tables.at("t1").rows.begin()->second.contains("title"); });
  source.rename_column(table, ModelSource::kLabel, "heading");
  source.rename_table(table);
  source.finish_snapshots();
  sink.deliver("public.t1r", 1);
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
}

TEST_F(InterruptionTest, AColumnOfAnInterruptedRenameKeepsItsValuesAfterARenameOfItsTable) {
  sink.drain();
  source.rename_column(table, ModelSource::kLabel, "title");
  source.mark(table, cdc::Marker::Kind::kSchema);
  deliver_until_outage("public.t1", [&] { return db.tables.at("t1").rows.begin()->second.contains("title"); });
  source.rename_column(table, ModelSource::kLabel, "heading");
  rename_after_crash();
  source.rename_column(table, ModelSource::kLabel, "title");
  source.mark(table, cdc::Marker::Kind::kSchema);
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, ARenameOfAFieldIsCompletedAfterTheTargetHasRejectedALaterPage) {
  db.has_columns = false;
  sink.drain();
  source.rename_column(table, ModelSource::kLabel, "title");
  source.mark(table, cdc::Marker::Kind::kSchema);
  db.fault_point = [&, moved = std::ptrdiff_t{0}]() mutable {
    const auto now = std::ranges::count_if(db.tables.at("t1").rows, [](const auto& row) { return row.second.contains("title"); });
    if (std::exchange(moved, now) < now) throw RecordError("memory.value", "the next page is rejected");
  };
  sink.deliver("public.t1", SIZE_MAX);
  ASSERT_THAT(sink.conditions(), ElementsAre("mirror.held t1"));
  db.fault_point = [] {};
  source.rename_column(table, ModelSource::kLabel, "heading");
  source.rename_table(table);
  source.finish_snapshots();
  sink.deliver("public.t1r", 1);
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
}

TEST_F(InterruptionTest, AQueueIsNotRetriedAfterANewSnapshotHasDroppedItsStagingTable) {
  sink.drain();
  db.rejects_poison = true;
  table.rows.back()[ModelSource::kLabel] = "\"poison\"";
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.drain();
  ASSERT_THAT(db.tables, Contains(Key(staging)));
  table.rows.pop_back();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  deliver_until_outage("public.t1", [&] { return !db.tables.contains(staging); });
  sink.stop();
  sink.maintain();
  EXPECT_THAT(sink.host.tables().at(0).text, HasSubstr("poison"));
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(InterruptionTest, AFailedCheckpointIsRepeatedBeforeAQueueIsWritten) {
  db.atomicity = Atomicity::kPerTable;
  sink.drain();
  db.rejects_poison = true;
  source.insert(table, "\"poison\"");
  // The engine tries the row twice before it holds the table. The third attempt begins by reading the state.
  int later_points = 0;
  deliver_until_outage("public.t1", [&] { return db.rejections == 2 && ++later_points == 3; });
  sink.deliver("public.t1", SIZE_MAX);
  ASSERT_THAT(db.state, Contains(Key(HasSubstr(":queue:"))));
  sink.stop();
  db.rejects_poison = false;
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(db.state, Not(Contains(Key(HasSubstr(":queue:")))));
}

// A table is renamed, and returns to its first name in a swap.
class ReturningTableTest : public ::testing::TestWithParam<std::tuple<Atomicity, bool>> {
 protected:
  ReturningTableTest() {
    source.finish_snapshots();
    sink.drain();
  }

  void rename() {
    source.rename_table(table);
    source.finish_snapshots();
  }
  void return_with_poison() {
    table.name = "t1";
    table.swapped = true;
    table.rows.back()[ModelSource::kLabel] = "\"poison\"";
    source.request_snapshot("public.t1");
    source.finish_snapshots();
  }
  void expect_recovery(const std::string& last_name) {
    sink.drain();
    EXPECT_THAT(sink.conditions(), Contains("mirror.held t1"));
    db.rejects_poison = false;
    sink.drain();
    EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
    // The sink may have skipped that name.
    EXPECT_EQ(sink.conditions(), std::vector(db.tables.count(last_name), "mirror.dropped public." + last_name));
  }

  std::mt19937_64 random{1};  // NOLINT(bugprone-random-generator-seed): the tests do not depend on its values
  Database db{.atomicity = std::get<0>(GetParam()), .rejects_poison = true};
  ModelSource source{random, /*whole_transactions=*/std::get<1>(GetParam())};
  ModelSource::SourceTable& table = source.create_table(/*has_key=*/true, 3);
  ModelSink sink{db, source.topics};
};

TEST_P(ReturningTableTest, ACommittedRenameDoesNotHoldIt) {
  rename();
  sink.drain();
  return_with_poison();
  expect_recovery("t1r");
}

TEST_P(ReturningTableTest, TwoCommittedRenamesDoNotHoldIt) {
  for (int i = 0; i < 2; ++i) {
    rename();
    sink.drain();
  }
  return_with_poison();
  expect_recovery("t1rr");
}

TEST_P(ReturningTableTest, ARenameInTheSameBatchDoesNotHoldIt) {
  rename();
  return_with_poison();
  expect_recovery("t1r");
}

TEST_P(ReturningTableTest, AHeldRenameDoesNotHoldIt) {
  table.rows.back()[ModelSource::kLabel] = "\"poison\"";
  rename();
  for (const auto& [topic, records] : source.topics) sink.deliver(topic, SIZE_MAX);
  ASSERT_THAT(sink.conditions(), Contains("mirror.held t1r"));
  return_with_poison();
  expect_recovery("t1r");
}

INSTANTIATE_TEST_SUITE_P(EveryAtomicity, ReturningTableTest,
                         ::testing::Combine(::testing::Values(Atomicity::kNone, Atomicity::kTransaction, Atomicity::kPerTable),
                                            ::testing::Bool()));

}  // namespace
}  // namespace sluice::mirror::simulation
