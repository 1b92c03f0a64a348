// SPDX-License-Identifier: Apache-2.0
#include <future>

#include "tests/integration/pipeline/pipeline_fixture.hpp"

namespace sluice::pipeline {
namespace {

class Reconcile : public PipelineTest {
 protected:
  using Action = Change::Action;

  Action apply(config::ConnectorConfig config, Epoch placement = {}) {
    return supervisor_->reconcile({.connectors = {{.config = std::move(config), .placement = placement}}}).at(0).action;
  }
  Action remove() { return supervisor_->reconcile({}).at(0).action; }
  bool commits(std::uint64_t next) {
    return eventually([&] { return partition().committed_next == Offset(next); });
  }
  void start_hanging_sink() {
    backend_.on_write = [this](const sluice_batch&) {
      backend_.hang();
      WriteAnswer nothing;  // an abandoned call may return after the back end is gone
      nothing.accepted_next = 0;
      return nothing;
    };
    produce(0, 1);
    start({sink()});
    ASSERT_TRUE(eventually([&] { return backend_.hanging.load(); }));
  }
};

TEST_F(Reconcile, OnlyASettingOrThePlacementRestartsAConnector) {
  produce(0, 10);
  start({sink()});
  ASSERT_TRUE(commits(10));
  config::ConnectorConfig edited = sink(/*partitions=*/3);
  edited.origin.file = "/renamed.toml";
  EXPECT_EQ(apply(edited), Action::kUnchanged);
  EXPECT_EQ(backend_.closes, 0);
  edited.batching.records_max = 3;
  EXPECT_EQ(apply(edited), Action::kChanged);
  produce(10, 20);
  ASSERT_TRUE(commits(20));
  EXPECT_EQ(apply(edited, Epoch(7)), Action::kChanged);
  EXPECT_EQ(backend_.closes, 2);
  produce(20, 30);
  ASSERT_TRUE(commits(30));
  EXPECT_EQ(offsets_of(backend_.delivered()), range(0, 30));
}

TEST_F(Reconcile, AConnectorWithAnOutdatedPlacementIsFenced) {
  produce(0, 1);
  start({});
  ASSERT_TRUE(store_->offsets.begin_assignment(topic().partitions[0].ref, {.group = "out", .placement = Epoch(9)}));
  ASSERT_TRUE(store_->states.begin_source(topic().partitions[0].ref, {"in", Epoch(9)}));
  for (const config::ConnectorConfig& config : {sink(), source()}) {
    apply(config, Epoch(8));
    ASSERT_TRUE(eventually([&] { return state(config.key) == State::kError; }));
    EXPECT_EQ(status(config.key).last_error.value_or(Problem{}).code, "partition.fenced");
  }
  EXPECT_EQ(backend_.opens, 0);
}

TEST_F(Reconcile, ARemovedConnectorKeepsItsOffsetsAndItsPause) {
  produce(0, 10);
  start({sink()});
  ASSERT_TRUE(commits(10));
  ASSERT_TRUE(supervisor_->pause("out"));
  EXPECT_EQ(remove(), Action::kRemoved);
  EXPECT_TRUE(supervisor_->list().empty());
  produce(10, 20);
  EXPECT_EQ(apply(sink()), Action::kAdded);
  ASSERT_TRUE(eventually([&] { return state() == State::kPaused; }));
  ASSERT_TRUE(supervisor_->resume("out"));
  ASSERT_TRUE(commits(20));
  EXPECT_EQ(offsets_of(backend_.delivered()), range(0, 20));
}

TEST_F(Reconcile, NoSecondInstanceStartsBesideOneThatDoesNotStop) {
  shutdown_deadline_ = 300ms;
  backend_.ignore_cancel = true;
  start_hanging_sink();
  EXPECT_EQ(apply(sink(), Epoch(1)), Action::kFailed);
  EXPECT_EQ(apply(sink()), Action::kFailed);
  EXPECT_EQ(state(), State::kError);
  EXPECT_EQ(backend_.opens, 1);
  EXPECT_EQ(stop().abandoned, std::vector<std::string>{"out"});
  backend_.release();
  ASSERT_TRUE(eventually([&] { return !backend_.hanging; }));
}

TEST_F(Reconcile, AShutdownDuringADrainStartsNothing) {
  start_hanging_sink();
  auto applied = std::async(std::launch::async, [&] { return apply(sink(), Epoch(1)); });
  EXPECT_TRUE(eventually([&] { return supervisor_->plan({.connectors = {{.config = sink()}}}).at(0).action == Action::kChanged; }));
  EXPECT_FALSE(supervisor_->restart("out"));
  EXPECT_TRUE(supervisor_->stop().drained);
  EXPECT_EQ(applied.get(), Action::kFailed);
  supervisor_.reset();
  EXPECT_EQ(backend_.opens, 1);
}

}  // namespace
}  // namespace sluice::pipeline
