// SPDX-License-Identifier: Apache-2.0
#include "runtime/changes/table_check.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace sluice::changes {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::Key;
using testing::SizeIs;

// The source streams the tables a and b. The sink has read the whole log, and lists only a.
class MissingTables : public testing::Test, public TableProbe {
 protected:
  std::optional<Position> source_position() override { return position; }
  std::optional<std::map<std::string, Offsets>> sink_offsets() override { return std::map<std::string, Offsets>{{"s/t/0", offsets}}; }
  std::optional<std::map<std::string, std::string>> table_topics() override {
    ++topic_calls;
    return topics;
  }
  bool is_overlooked(const std::string& /*topic*/) override { return overlooks; }
  bool request_snapshot(const std::string& table, const std::string& /*cause*/) override {
    requested.push_back(table);
    return accepts;
  }

  TableFindings run(int looks = 8, std::chrono::milliseconds interval = 1s) {
    TableFindings findings;
    for (int i = 0; i < looks; ++i, facts.now += interval) findings = check.run(facts, *this, memory);
    return findings;
  }
  void restart_daemon() {
    memory = TableMemory::decode(memory.encode());
    check = TableCheck("capture");
  }
  void make_whole() { facts.sink_tables["b"] = {.is_streaming = true}; }

  TableFacts facts{.source_tables = {{"a", "streaming"}, {"b", "streaming"}},
                   .sink_tables = {{"a", {.is_streaming = true}}},
                   .topics = {"s/t"},
                   .may_request = true,
                   .now = 1000h};
  std::map<std::string, std::string> topics{{"a", "s/t"}, {"b", "s/t"}};
  Position position;
  Offsets offsets;
  bool overlooks = false;
  bool accepts = true;
  int topic_calls = 0;
  std::vector<std::string> requested;
  TableMemory memory;
  TableCheck check{"capture"};
};

TEST_F(MissingTables, AreOnlyNamedWithoutTheSetting) {
  facts.may_request = false;
  EXPECT_THAT(run().missing, ElementsAre(Key("b")));
  EXPECT_THAT(requested, IsEmpty());
  make_whole();
  EXPECT_THAT(run(1).missing, IsEmpty());
}

TEST_F(MissingTables, GetOneSnapshotPerCauseAlsoAcrossRestarts) {
  run();
  restart_daemon();
  const TableFindings findings = run(100, 1h);
  EXPECT_THAT(requested, ElementsAre("b"));
  EXPECT_THAT(findings.missing, ElementsAre(Key("b")));
  EXPECT_FALSE(findings.is_pending);
}

TEST_F(MissingTables, KeepAJobWaitingUntilTheirSnapshotHasEnded) {
  while (requested.empty()) {
    const TableFindings findings = run(1);
    ASSERT_TRUE(findings.is_pending);
    ASSERT_THAT(findings.missing, IsEmpty());
  }
  facts.source_tables["b"] = "snapshot";
  EXPECT_TRUE(run().is_pending);
  facts.source_tables["b"] = "streaming";
  make_whole();
  EXPECT_FALSE(run(1).is_pending);
}

TEST_F(MissingTables, ALaggingSinkCostsTheSourceNoCall) {
  offsets.end = 5;
  EXPECT_THAT(run().missing, IsEmpty());
  EXPECT_EQ(topic_calls, 0);
  offsets = {.committed = 5, .end = 5};
  make_whole();
  run();
  EXPECT_THAT(requested, IsEmpty());
}

TEST_F(MissingTables, TheSourceAndThenTheSinkMustCatchUp) {
  position.current = 9;
  run();
  position = {.current = 20, .stored = 9};
  offsets.end = 5;
  run();
  EXPECT_THAT(requested, IsEmpty());
  offsets = {.committed = 5, .end = 50};
  run();
  EXPECT_THAT(requested, ElementsAre("b"));
}

TEST_F(MissingTables, NeedACompletedSnapshot) {
  for (const char* state : {"waiting", "snapshot", "held"}) {
    facts.source_tables["b"] = state;
    EXPECT_THAT(run().missing, IsEmpty());
  }
  EXPECT_THAT(requested, IsEmpty());
}

TEST_F(MissingTables, ExcludeOtherTopicsUnlessTheyWereOverlooked) {
  topics["b"] = "s/other";
  const TableFindings findings = run();
  EXPECT_THAT(findings.missing, IsEmpty());
  EXPECT_THAT(findings.unread, IsEmpty());
  overlooks = true;
  EXPECT_THAT(run().unread, ElementsAre(Key("b")));
  EXPECT_THAT(requested, IsEmpty());
  EXPECT_EQ(topic_calls, 1);
}

TEST_F(MissingTables, BehindAFilterOnlyTheSinksFlagCounts) {
  facts.lists_every_table = false;
  facts.sink_tables["a"] = {.is_held = true, .needs_snapshot = true, .text = "dropped"};
  EXPECT_THAT(run().missing, IsEmpty());
  EXPECT_THAT(requested, ElementsAre("a"));
}

TEST_F(MissingTables, AnUpgradedSinkIsExcusedUntilItHasListedATable) {
  facts.may_request = false;
  memory.is_inherited = true;
  EXPECT_THAT(run().missing, IsEmpty());
  restart_daemon();
  facts.sink_tables.clear();
  EXPECT_THAT(run().missing, ElementsAre(Key("a")));
  make_whole();
  run();
  facts.sink_tables.clear();
  EXPECT_THAT(run().missing, SizeIs(2));
}

TEST_F(MissingTables, ATableThatKeepsBreakingGetsThreeSnapshotsADay) {
  const auto break_and_heal = [&] {
    facts.sink_tables.erase("b");
    run(10, 1min);
    make_whole();
    run(1);
  };
  for (int i = 0; i < 20; ++i) break_and_heal();
  EXPECT_THAT(requested, SizeIs(kSnapshotRequestsMax));
  run(2, 24h);
  break_and_heal();
  EXPECT_THAT(requested, SizeIs(kSnapshotRequestsMax + 1));
}

TEST_F(MissingTables, AFailedRequestDoesNotCountAsASnapshot) {
  for (unsigned loss = 1; loss <= 2; ++loss) {
    facts.sink_tables.erase("b");
    accepts = false;
    run();
    restart_daemon();
    accepts = true;
    run();
    EXPECT_THAT(requested, SizeIs(2 * loss));
    make_whole();
    run(10);
  }
}

TEST_F(MissingTables, AFailedRequestBacksOff) {
  accepts = false;
  EXPECT_THAT(run().missing, SizeIs(1));
  EXPECT_THAT(requested, SizeIs(1));
  run(200);
  EXPECT_THAT(requested, SizeIs(2));
  run(5000);
  EXPECT_THAT(requested, SizeIs(kSnapshotRequestsMax));
}

}  // namespace
}  // namespace sluice::changes
