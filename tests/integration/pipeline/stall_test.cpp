// SPDX-License-Identifier: Apache-2.0
#include "tests/integration/pipeline/pipeline_fixture.hpp"

namespace sluice::pipeline {
namespace {

class StalledSink : public PipelineTest {
 protected:
  // The first `hangs` writes block until they are cancelled.
  void start_hanging_sink(int hangs, const std::function<void(config::ConnectorConfig&)>& adjust = {}) {
    monitor_every_ = 10ms;
    silent_call_max_ = 300ms;
    failures_left_ = hangs;
    produce(0, 5);
    backend_.on_write = [this](const sluice_batch&) {
      WriteAnswer answer;
      if (failures_left_-- <= 0) return answer;
      backend_.hang();
      if (backend_.cancelled) answer.call_failure = make_outcome(SLUICE_CLASS_CANCELLED, SLUICE_SCOPE_CONNECTOR, "cancelled");
      return answer;
    };
    auto config = sink();
    config.stall_after = 20ms;
    if (adjust) adjust(config);
    start({config});
  }

  void expect_to_be_left_alone() {
    ASSERT_TRUE(eventually([&] { return backend_.hanging.load(); }));
    EXPECT_FALSE(eventually([&] { return backend_.cancelled || backend_.opens > 1; }, 2s));
    backend_.release();
    EXPECT_TRUE(eventually([&] { return partition().committed_next == Offset(5); }));
  }
};

TEST_F(StalledSink, IsReopenedWithALimitThatDoubles) {
  start_hanging_sink(3);
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(5); }));
  EXPECT_EQ(offsets_of(backend_.delivered()), range(0, 5));
  EXPECT_EQ(backend_.opens, 4);
  ASSERT_TRUE(status().last_error);
  EXPECT_EQ(status().last_error->code, "pipeline.stalled");
  EXPECT_NE(status().last_error->text.find("for 1s"), std::string::npos) << status().last_error->text;
}

TEST_F(StalledSink, MayUseItsOwnTimeout) {
  start_hanging_sink(1, [](config::ConnectorConfig& config) { config.plugin_config_json = R"({"timeout":"1m"})"; });
  expect_to_be_left_alone();
}

TEST_F(StalledSink, StaysOpenIfItIsNodeLocal) {
  start_hanging_sink(1, [](config::ConnectorConfig& config) { config.node_local = true; });
  expect_to_be_left_alone();
}

}  // namespace
}  // namespace sluice::pipeline
