// SPDX-License-Identifier: Apache-2.0
// The mirror's behaviour outside the simulation: settings, other jobs, Debezium's events and upgrades.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sluice/change/columns_header.hpp>
#include <sluice/mirror/marks.hpp>

#include "sdk/src/mirror/tables/typed_rows.hpp"
#include "tests/unit/sdk/mirror/model_sink.hpp"

namespace sluice::mirror::simulation {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class MirrorTest : public ::testing::Test {
 protected:
  MirrorTest() { source.finish_snapshots(); }

  void rename_label() {
    source.rename_column(table, ModelSource::kLabel, "title");
    source.mark(table, cdc::Marker::Kind::kSchema);
  }
  void add_debezium_event(char op, int id, std::string_view value) {
    const std::string payload =
        fmt::format(R"({{"after":{{"id":{},"v":"{}"}},"source":{{"schema":"public","table":"d"}},"op":"{}"}})", id, value, op);
    source.topics["debezium"].push_back({.key = fmt::format(R"({{"id":{}}})", id), .payload = payload});
  }

  std::mt19937_64 random{1};  // NOLINT(bugprone-random-generator-seed): the tests do not depend on its values
  Database db;
  ModelSource source{random, /*whole_transactions=*/false};
  ModelSource::SourceTable& table = source.create_table(/*has_key=*/true, 3);
  ModelSink sink{db, source.topics};
};

TEST_F(MirrorTest, ATableIsStreamingOnlyAfterItsSnapshotHasEnded) {
  sink.deliver("public.t1", source.topics["public.t1"].size() - 1);
  sink.stop();
  sink.maintain();
  EXPECT_EQ(sink.host.tables().at(0).state, "snapshot");
  sink.drain();
  EXPECT_EQ(sink.host.tables().at(0).state, "streaming");
}

TEST_F(MirrorTest, AValueThatDoesNotFitKeepsItsOriginalThroughARename) {
  sink.drain();
  db.rounds = true;
  source.insert(table, "\"v120\"");
  rename_label();
  sink.drain();
  const Row& row = db.tables.at("t1").rows.begin()->second;
  EXPECT_EQ(row.at("title"), "\"v1\"");
  EXPECT_EQ(row.at("_sluice_original_title"), "\"v120\"");
  EXPECT_THAT(sink.conditions(), ElementsAre("value.rounded t1.a", "value.rounded t1.label"));
}

TEST_F(MirrorTest, AStagingTableGainsASourceColumnThatTheLiveTableAlreadyHas) {
  sink.drain();
  MemoryTarget(db).alter({.name = "t1"}, {.after = {.name = "_sluice_original_label"}});
  source.request_snapshot("public.t1");
  source.advance_snapshot(table);
  sink.drain();
  ASSERT_EQ(db.tables.size(), 2);
  table.columns.push_back({.id = ++table.last_column, .name = "_sluice_original_label"});
  source.finish_snapshots();
  sink.drain();
  EXPECT_THAT(sink.conditions(), IsEmpty());
  EXPECT_EQ(db.tables.size(), 1);
}

TEST_F(MirrorTest, ACauseThatRecursRightAfterItsAcknowledgementIsReported) {
  sink.drain();
  for (int round = 0; round < 2; ++round) {
    sink.host.acknowledge();
    sink.stop();
    db.tables.erase("t1");
    source.insert(table, "\"new\"");
    sink.deliver("public.t1", 1);
    sink.drain();
    EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1")) << round;
  }
}

TEST_F(MirrorTest, AnAcknowledgementDuringABatchDoesNotCoverItsLoss) {
  sink.drain();
  for (int round = 0; round < 2; ++round) {
    sink.stop();
    sink.deliver("public.t1", 0);
    db.tables.erase("t1");
    source.insert(table, "\"new\"");
    bool is_acknowledged = false;
    db.fault_point = [&] {
      if (db.tables.contains("t1") && !std::exchange(is_acknowledged, true)) sink.host.acknowledge();
    };
    sink.deliver("public.t1", 1);
    db.fault_point = [] {};
    sink.drain();
    EXPECT_TRUE(is_acknowledged);
    EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1")) << round;
  }
}

TEST(Marks, AnAcknowledgementOfALaterMarkDoesNotCoverAnUncommittedOne) {
  struct OneNote final : Notes {
    [[nodiscard]] Entries list(const std::string& /*key_prefix*/) const override { return entries; }
    void set(const std::string& key, std::optional<std::string> value) override { entries[key] = value.value_or(""); }
    Entries entries;
  } notes;
  testing::TestHost host;
  const Context context(host.table());
  Marks marks(notes, context, /*apply_truncates=*/true);
  marks.add(Marks::incomplete({.source = "a"}, "a row is missing"));
  context.raise_condition({.code = kIncompleteCode, .subject = "b", .text = "from another worker"});
  for (const bool is_open : {true, false}) {
    host.acknowledge();
    marks.raise_all_later();
    marks.raise();
    EXPECT_EQ(context.lasting_condition(kIncompleteCode, "a").is_open(), is_open);
  }
}

TEST(TypedRows, TheOriginalOfAListIsRestoredInItsOwnForm) {
  const values::Storage list{.kind = TypeKind::kList, .children = {{.kind = TypeKind::kInt64}}};
  const TypedTable typed({.name = "t"}, {{.name = "a", .storage = list, .has_originals = true}});
  const auto restored = [&](std::string_view original) {
    RowPage page;
    page.rows.emplace_back().values = fmt::format(R"({{"a":[1,3],"_sluice_original_a":"{}"}})", original);
    restore_originals(typed, /*checks=*/true, page);
    return page.rows[0].values;
  };
  EXPECT_EQ(restored("[1,2.5]"), R"({"a":[1,2.5]})");
  EXPECT_EQ(restored("[0:1]={1,3}"), R"({"a":"[0:1]={1,3}"})");
  EXPECT_EQ(restored("[1,7.5]"), R"({"a":[1,3]})");
}

TEST_F(MirrorTest, WithoutFollowMigrationsARenameKeepsTheDocumentsAndIsReported) {
  db.has_columns = false;
  sink.options.follow_migrations = false;
  sink.drain();
  const auto before = rows_of(db, "t1");
  rename_label();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), before);
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.columns_changed public.t1"));
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(MirrorTest, WithoutFollowMigrationsATableIsHeldUntilItsOwnerRenamesTheColumn) {
  sink.options.follow_migrations = false;
  sink.drain();
  rename_label();
  source.insert(table, "\"new\"");
  sink.drain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.held t1"));
  MemoryTarget(db).alter({.name = "t1"}, {.kind = ColumnChange::Kind::kRename, .before = {.name = "label"}, .after = {.name = "title"}});
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(MirrorTest, AddingARenamedColumnAtTheTargetIsReported) {
  sink.options.follow_migrations = false;
  sink.drain();
  rename_label();
  sink.drain();
  MemoryTarget(db).alter({.name = "t1"}, {.kind = ColumnChange::Kind::kAdd, .after = {.name = "title"}});
  sink.drain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.columns_changed public.t1"));
}

TEST_F(MirrorTest, AHeldTableDoesNotStopTheOthers) {
  db.rejects_poison = true;
  ModelSource::SourceTable& other = source.create_table(/*has_key=*/true, 1);
  source.finish_snapshots();
  source.insert(table, "\"poison\"");
  source.insert(other, "\"fine\"");
  sink.drain();
  EXPECT_EQ(rows_of(db, "t2"), source.rows_of(other));
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.held t1"));
  db.rejects_poison = false;
  sink.stop();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
}

TEST_F(MirrorTest, ARejectedRowIsKeptIfANewTableBeginsInItsBatch) {
  ModelSource one_topic{random, /*whole_transactions=*/true};
  ModelSource::SourceTable& first = one_topic.create_table(/*has_key=*/true, 1);
  one_topic.finish_snapshots();
  ModelSink mirror{db, one_topic.topics};
  mirror.drain();
  db.rejects_poison = true;
  one_topic.insert(first, "\"poison\"");
  one_topic.create_table(/*has_key=*/true, 1);
  one_topic.finish_snapshots();
  mirror.drain();
  EXPECT_THAT(mirror.conditions(), ElementsAre("mirror.held t1"));
  db.rejects_poison = false;
  mirror.drain();
  EXPECT_EQ(rows_of(db, "t1"), one_topic.rows_of(first));
}

TEST_F(MirrorTest, AQuietTableThatIsDroppedNeedsASnapshot) {
  sink.drain();
  db.tables.erase("t1");
  sink.maintain();
  EXPECT_TRUE(sink.host.tables().at(0).needs_snapshot);
}

TEST_F(MirrorTest, AStagingTableThatWasReplacedIsNotPublished) {
  sink.drain();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.deliver("public.t1", sink.lag("public.t1") - 1);
  MemoryTable& staging = db.tables.at(staging_table({.table = "t1"}));
  staging.rows.clear();
  staging.identity = "another";
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_TRUE(sink.host.tables().at(0).needs_snapshot);
}

TEST_F(MirrorTest, ASeekRebuildsAnEmptiedTable) {
  rename_label();
  source.insert(table, "\"new\"");
  sink.drain();
  db.tables.at("t1").rows.clear();
  sink.seek_to_start();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(MirrorTest, ASecondJobGetsTheTargetOnlyAfterItIsDropped) {
  sink.drain();
  Topics topics = source.topics;
  for (LogRecord& record : topics["public.t1"]) {
    std::string& info = record.headers.at(2).second;
    info.replace(info.find("1/shop"), 1, "2");
  }
  topics["public.t1"].resize(1);
  ModelSink second(db, topics, {}, /*cluster_id=*/2);
  second.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  ASSERT_EQ(second.host.conditions().size(), 1);
  EXPECT_EQ(second.host.conditions()[0].code, "mirror.same_target");
  db.tables.erase("t1");
  ModelSink third(db, topics, {}, /*cluster_id=*/3);
  third.drain();
  EXPECT_THAT(third.conditions(), IsEmpty());
  EXPECT_THAT(rows_of(db, "t1"), IsEmpty());
}

TEST_F(MirrorTest, ARejectedDebeziumEventIsDeadLetteredAloneAndReportedUntilAcknowledged) {
  db.has_columns = false;
  db.rejects_poison = true;
  for (int id = 1; id <= 5; ++id) add_debezium_event('c', id, id == 3 ? "poison" : "fine");
  sink.drain();
  EXPECT_EQ(rows_of(db, "d").size(), 4);
  EXPECT_EQ(sink.dead_letters.size(), 1);
  sink.stop();
  sink.host.restore_lasting_conditions({});
  sink.drain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.d"));
  sink.host.acknowledge();
  sink.drain();
  sink.stop();
  sink.drain();
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(MirrorTest, ADebeziumKeyChangeKeepsAnUnchangedToastValue) {
  db.has_columns = false;
  add_debezium_event('c', 1, "long");
  const std::string end = R"("source":{"schema":"public","table":"d","lsn":7}})";
  auto& topic = source.topics["debezium"];
  topic.push_back({.key = R"({"id":1})", .payload = R"({"op":"d",)" + end, .headers = {{cdc::kNewKeyHeader, "2"}}});
  topic.push_back({.key = R"({"id":1})"});
  topic.push_back({.key = R"({"id":2})",
                   .payload = R"({"op":"c","after":{"id":2,"v":"__debezium_unavailable_value"},)" + end,
                   .headers = {{cdc::kOldKeyHeader, "1"}}});
  sink.drain();
  EXPECT_THAT(rows_of(db, "d"), ElementsAre(::testing::AllOf(::testing::HasSubstr("2"), ::testing::HasSubstr("long"))));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(MirrorTest, LostCommitsAreReportedIfTheFirstDebeziumEventAfterAFailoverIsARepeat) {
  db.has_columns = false;
  for (const auto& [commit, fork] : {std::pair(2, 0), std::pair(8, 0), std::pair(2, 5)}) {
    add_debezium_event('c', commit, "v");
    source.topics["debezium"].back().headers = {
        {"sluice.position", fmt::format("g-{} {} 0", fork, commit)},
        {"sluice.capture", fmt::format(R"({{"connector":"c","origin":"o","id":"1","name":"d","phase":"streaming","fork":{}}})", fork)}};
  }
  sink.drain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.d"));
}

TEST_F(MirrorTest, TheTablesOfAnEarlierVersionContinueWithoutASnapshot) {
  sink.drain();
  sink.stop();
  db.state.clear();
  db.predecessor = Predecessor{.tables = {"public.t1"}};
  sink.drain();
  EXPECT_EQ(sink.host.tables().at(0).state, "streaming");
  source.insert(table, "\"new\"");
  rename_label();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(MirrorTest, AMirrorThatStartsMidwayContinuesALoadedTargetButNotAnEmptyOne) {
  sink.drain();
  sink.stop();
  db.state.clear();
  source.insert(table, "\"new\"");
  sink.drain();
  EXPECT_THAT(sink.conditions(), IsEmpty());
  sink.stop();
  db.state.clear();
  db.tables.clear();
  source.insert(table, "\"newer\"");
  sink.drain();
  EXPECT_TRUE(sink.host.tables().at(0).needs_snapshot);
}

TEST_F(MirrorTest, ATableOfAnEarlierVersionKeepsItsTarget) {
  sink.drain();
  const auto before = rows_of(db, "t1");
  db.state.clear();
  db.predecessor = Predecessor{.tables = {"other.t1"}, .traced = {{.table = "other.t1", .target = "t1"}}};
  sink.stop();
  sink.drain();
  table.rows.clear();
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), before);
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.held t1"));
}

TEST_F(MirrorTest, AnEmptyTableOfAnEarlierVersionNeedsNoTarget) {
  db.predecessor = Predecessor{.tables = {"public.t1"}};
  sink.committed["public.t1"] = source.topics["public.t1"].size();
  table.rows.clear();
  source.insert(table, "\"first\"");
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(MirrorTest, WithoutTruncatesTheOldCopyOfARenamedTableIsReported) {
  sink.options.apply_truncates = false;
  sink.drain();
  source.rename_table(table);
  source.finish_snapshots();
  sink.drain();
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(table));
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.dropped public.t1"));
}

TEST_F(MirrorTest, TwoWorkersDoNotShareATarget) {
  db.has_columns = false;
  add_debezium_event('c', 1, "first");
  sink.drain();
  const Topics second_topic{{"other", source.topics["debezium"]}};
  ModelSink second(db, second_topic);
  EXPECT_THROW(second.drain(), ConnectorError);
}

TEST_F(MirrorTest, TheStateThatACommitWritesDoesNotGrowWithTheTables) {
  constexpr int kCommits = 20;
  ModelSource many(random, /*whole_transactions=*/true);
  for (int i = 0; i < 200; ++i) many.create_table(/*has_key=*/true, 0);
  many.finish_snapshots();
  ModelSink large(db, many.topics);
  large.drain();
  db.state_bytes_written = 0;
  for (int i = 0; i < kCommits; ++i) {
    many.insert(many.tables.at(1), "\"new\"");
    large.deliver("all", SIZE_MAX);
  }
  EXPECT_LT(db.state_bytes_written / kCommits, 1000);
  large.stop();
  large.drain();
  EXPECT_EQ(large.host.tables().size(), 200);
}

TEST_F(MirrorTest, ANativeTableGetsTheClosestTypesAndKeepsThemWithoutFullSchema) {
  const std::vector<cdc::ColumnEntry> columns{{.name = "id", .type = {.type = oid::kOid}, .key = true, .key_position = 1, .not_null = true},
                                              {.name = "v", .type_name = "public._mood", .is_text_array = true},
                                              {.name = "boxes", .type = {.type = oid::array_of(oid::kBox)}}};
  const std::string full = cdc::columns_header(columns);
  sink.options.native_types = true;
  for (const std::string& header : {full, cdc::short_columns_header(full)}) {
    add_debezium_event('c', 1, "{a}");
    source.topics["debezium"].back().headers = {{cdc::kColumnsHeader, header}};
    sink.drain();
    std::vector<std::string> types;
    for (const TableColumn& column : db.tables.at("d").columns) types.push_back(format_type(column.type));
    EXPECT_THAT(types, ElementsAre("int64", "list<string>", "other"));
    EXPECT_THAT(sink.conditions(), IsEmpty());
  }
}

}  // namespace
}  // namespace sluice::mirror::simulation
