// SPDX-License-Identifier: Apache-2.0
// Bulk changes and table swaps outside the simulation.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/sdk/mirror/model_sink.hpp"

namespace sluice::mirror::simulation {
namespace {

using cdc::BulkChange;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Comparison = BulkChange::Term::Test;

class BulkTest : public ::testing::Test {
 protected:
  // Each row has an id, its parent's id and a label.
  ModelSource::SourceTable& load(const std::vector<std::array<std::string, 3>>& rows) {
    ModelSource::SourceTable& table = source.create_table(/*has_key=*/true, 0);
    for (const auto& [id, parent, label] : rows) table.rows.push_back({{1, id}, {2, parent}, {3, '"' + label + '"'}});
    source.finish_snapshots();
    sink.drain();
    return table;
  }
  std::string ids_after(const ModelSource::SourceTable& table, const BulkChange& change) {
    source.emit_bulk(table, change);
    sink.drain();
    std::string ids;
    for (const auto& [key, row] : db.tables.at(table.name).rows) ids += row.at("id");
    return ids;
  }
  static BulkChange deletion(std::vector<BulkChange::Term> terms, std::vector<BulkChange::Reference> path = {}) {
    return {.kind = BulkChange::Kind::kDelete, .path = std::move(path), .terms = std::move(terms)};
  }

  std::mt19937_64 random{1};  // NOLINT(bugprone-random-generator-seed): the tests do not depend on its values
  Database db;
  ModelSource source{random, /*whole_transactions=*/true};
  ModelSink sink{db, source.topics};
};

TEST(BulkChange, SurvivesItsEncoding) {
  const BulkChange change{.values = {{"a\"b", "null"}, {"n", "18446744073709551615"}},
                          .path = {{.columns = {"x"}, .table = "7", .referenced = {"y"}, .ignores_case = true, .recursive = true}},
                          .terms = {{.column = "c", .test = BulkChange::Term::Test::kBelow, .value = R"("2026-01-01")"}}};
  EXPECT_EQ(BulkChange::decode(change.encode()), change);
}

TEST(BulkChange, AMalformedConditionNeverSelectsEveryRow) {
  for (const char* text : {"", R"({"kind":"delete","set":{},"path":[]})", R"({"kind":"delete","set":{},"path":[],"where":{}})",
                           R"({"kind":"delete","set":{},"path":[],"where":[{"column":"a","test":"like","value":1}]})",
                           R"({"kind":"update","set":{},"path":[],"where":[]})", R"({"kind":"drop","set":{},"path":[],"where":[]})"}) {
    EXPECT_THROW(static_cast<void>(BulkChange::decode(text)), RecordError) << text;
  }
}

TEST_F(BulkTest, ADeleteFollowsASelfReferenceToAnyDepthAndThroughACycle) {
  const auto& table = load({{"1", "4", "a"}, {"2", "1", "b"}, {"3", "2", "c"}, {"4", "3", "d"}, {"5", "2", "e"}, {"6", "6", "f"}});
  const BulkChange::Reference parent{.columns = {"alt"}, .table = "1", .referenced = {"id"}, .recursive = true};
  EXPECT_EQ(ids_after(table, deletion({{.column = "alt", .value = "1"}}, {parent})), "6");
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(BulkTest, AnInterruptedDeleteFindsTheChildrenOfRowsThatItHasDeleted) {
  const auto& table = load({{"1", "1", "parent"}, {"2", "1", "parent"}, {"3", "2", "child"}, {"4", "3", "grandchild"}});
  source.emit_bulk(table,
                   deletion({{.column = "label", .value = "\"parent\""}}, {{.columns = {"alt"}, .table = "1", .referenced = {"id"}}}));
  db.fault_point = [&] {
    if (db.tables.at("t1").rows.size() == 2) throw ConnectorError("memory.outage", "the connection is lost");
  };
  EXPECT_THROW(sink.drain(), ConnectorError);
  db.fault_point = [] {};
  sink.stop();
  sink.drain();
  EXPECT_THAT(rows_of(db, "t1"), ElementsAre(::testing::HasSubstr("grandchild")));
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(BulkTest, ACascadeThatAnUncommittedAttemptHasHeldDoesNotUseTheLaterRowsOfItsParent) {
  const auto& parent = load({{"1", "0", "parent"}});
  const auto& child = load({{"1", "1", "child"}});
  db.rejects_poison = true;
  source.emit_bulk(child, {.values = {{"label", "\"poison\""}},
                           .path = {{.columns = {"alt"}, .table = "1", .referenced = {"id"}}},
                           .terms = {{.column = "id", .value = "1"}}});
  source.emit_bulk(parent, deletion({{.column = "id", .value = "1"}}));
  db.fault_point = [&] {
    if (db.tables.at("t1").rows.empty()) throw ConnectorError("memory.outage", "the connection is lost");
  };
  EXPECT_THROW(sink.drain(), ConnectorError);
  db.fault_point = [] {};
  sink.stop();
  sink.drain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t2"));
}

TEST_F(BulkTest, TextKeysCanIgnoreCase) {
  load({{"1", "0", "Ann"}, {"2", "0", "bob"}});
  const auto& child = load({{"1", "0", "ANN"}, {"2", "0", "ann"}, {"3", "0", "Bob"}, {"4", "0", "eve"}});
  const BulkChange::Reference parent{.columns = {"label"}, .table = "1", .referenced = {"label"}, .ignores_case = true};
  EXPECT_EQ(ids_after(child, deletion({{.column = "id", .value = "1"}}, {parent})), "34");
  EXPECT_EQ(ids_after(child, deletion({{.column = "label", .test = Comparison::kEqualIgnoringCase, .value = "\"BOB\""}})), "4");
}

TEST_F(BulkTest, RangesOrderNumbersAndTimesByValue) {
  const auto& table = load({{"1", "-20", "2025-12-31T23:59:59.5"},
                            {"2", "-3", "2026-01-01 00:00:00.000000"},
                            {"3", "9", "2026-01-01T00:30:00+01"},
                            {"4", "10", "2026-02-01"}});
  EXPECT_EQ(ids_after(table, deletion({{.column = "label", .test = Comparison::kBelow, .value = "\"2026-01-01\""},
                                       {.column = "alt", .test = Comparison::kAtLeast, .value = "-19"}})),
            "124");
  EXPECT_EQ(ids_after(table, deletion({{.column = "alt", .test = Comparison::kBelow, .value = "10"}})), "4");
}

TEST_F(BulkTest, AValueThatCannotBeOrderedAsksForASnapshot) {
  const auto& table = load({{"1", "0", "infinity"}});
  EXPECT_EQ(ids_after(table, deletion({{.column = "label", .test = Comparison::kBelow, .value = "\"2026-01-01\""}})), "1");
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1"));
  EXPECT_TRUE(sink.host.tables().at(0).needs_snapshot);
}

TEST_F(BulkTest, APathThroughAnUnknownTableAsksForASnapshot) {
  const auto& table = load({{"1", "1", "a"}});
  EXPECT_EQ(ids_after(table, deletion({{.column = "id", .value = "1"}}, {{.columns = {"alt"}, .table = "9", .referenced = {"id"}}})), "1");
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1"));
}

TEST_F(BulkTest, APathThroughATableWhoseReloadHadNoRowsNeedsNoSnapshot) {
  auto& parent = load({});
  const auto& child = load({{"1", "1", "a"}});
  parent.key = ModelSource::kAlternateId;
  source.request_snapshot("public.t1");
  source.finish_snapshots();
  EXPECT_EQ(ids_after(child, deletion({{.column = "id", .value = "1"}}, {{.columns = {"alt"}, .table = "1", .referenced = {"id"}}})), "1");
  EXPECT_THAT(sink.conditions(), IsEmpty());
}

TEST_F(BulkTest, AWithheldChangeOutlastsTheReloadThatIsUnderWay) {
  auto& table = load({{"1", "1", "a"}});
  source.request_snapshot("public.t1");
  source.advance_snapshot(table);
  source.mark(table, cdc::Marker::Kind::kBulk);
  source.finish_snapshots();
  sink.drain();
  EXPECT_THAT(sink.conditions(), ElementsAre("mirror.incomplete public.t1"));
}

TEST_F(BulkTest, AfterASwapTheTargetKeepsItsName) {
  auto& old = load({{"1", "0", "old"}});
  auto& successor = load({{"2", "0", "new"}});
  const std::string identity = db.tables.at("t1").identity;
  source.rename_table(old);
  old.swapped = true;
  source.rename_table(successor);
  successor.name = "t1";
  source.finish_snapshots();
  sink.drain();
  EXPECT_EQ(db.tables.at("t1").identity, identity);
  EXPECT_EQ(rows_of(db, "t1"), source.rows_of(successor));
  EXPECT_EQ(rows_of(db, "t1r"), source.rows_of(old));
  EXPECT_FALSE(db.tables.contains("t2"));
  EXPECT_THAT(sink.conditions(), ::testing::IsEmpty());
}

}  // namespace
}  // namespace sluice::mirror::simulation
