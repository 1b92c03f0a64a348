// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/time_format.hpp"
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
      if (before_hanging_) before_hanging_();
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

  [[nodiscard]] bool last_error_has(std::string_view text) { return status().last_error.value_or(Problem{}).text.contains(text); }

  std::function<void()> before_hanging_;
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

TEST_F(StalledSink, GetsItsFirstLimitBackAfterACalmPeriod) {
  start_hanging_sink(3);
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(5); }));
  EXPECT_FALSE(eventually([&] { return backend_.opens > 4; }, 4s));
  failures_left_ = 1;
  produce(5, 6);
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(6); }));
  EXPECT_TRUE(last_error_has("for " + format_span(silent_call_max_) + ",")) << status().last_error->text;
}

TEST_F(StalledSink, IsReopenedIfItsOpenHangs) {
  backend_.on_open = [this]() -> std::optional<sluice_outcome> {
    if (backend_.opens > 1) return std::nullopt;
    backend_.hang();
    return make_outcome(SLUICE_CLASS_CANCELLED, SLUICE_SCOPE_CONNECTOR, "cancelled");
  };
  start_hanging_sink(0);
  ASSERT_TRUE(eventually([&] { return backend_.delivered().size() == 5; }));
  EXPECT_EQ(backend_.opens, 2);
}

TEST_F(StalledSink, SaysThatItIgnoresTheCancellationAndRecoversWhenTheCallReturns) {
  backend_.ignore_cancel = true;
  start_hanging_sink(1);
  EXPECT_TRUE(eventually([&] { return last_error_has("ignores its cancellation"); }));
  EXPECT_EQ(backend_.opens, 1);
  backend_.release();
  EXPECT_TRUE(eventually([&] { return partition().committed_next == Offset(5); }));
}

TEST_F(StalledSink, MayWaitAsLongAsItHasAnnounced) {
  before_hanging_ = [this] {
    const sluice_outcome why = make_outcome(SLUICE_CLASS_TRANSIENT, SLUICE_SCOPE_CONNECTOR, "http.rate_limited");
    const sluice_host& host = *backend_.host;
    host.retrying(host.host_data, 1, /*wait_ms=*/60'000, &why);
  };
  start_hanging_sink(1);
  expect_to_be_left_alone();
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
