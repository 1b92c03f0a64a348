// SPDX-License-Identifier: Apache-2.0
// The SDK's connectivity check, which no connector has to ask for.
#include <gtest/gtest.h>

#include <functional>
#include <stdexcept>
#include <vector>

#include <sluice/http/pacer.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/testing/sink_driver.hpp>
#include <sluice/testing/source_driver.hpp>

namespace sluice {
namespace {

class Opening : public ::testing::Test {
 public:
  static inline int objects = 0;
  static inline int attempts = 0;
  static inline std::function<void()> back_end;

  static void attempt() {
    ++attempts;
    back_end();
  }

 protected:
  static constexpr const char* kFourAttempts = R"({"connect": {"max_attempts": 4, "base_delay": "1ms"}})";

  Opening() {
    objects = attempts = 0;
    back_end = [] { throw ConnectorError("acme.down", "down"); };
  }
};

struct OpeningConfig {
  RetryKeys connect;
  static void bind(Binding<OpeningConfig>& b) { bind_connect(b, &OpeningConfig::connect); }
};

struct OpeningBareConfig {
  static void bind(Binding<OpeningBareConfig>& /*b*/) {}
};

template <typename C>
struct OpeningSink : Sink {
  using Config = C;
  static constexpr Descriptor kDescriptor{.id = "acme", .summary = "Connects"};

  OpeningSink(Config settings, Context& host) : config(settings), context(host) { ++Opening::objects; }
  void write(const Batch& /*batch*/, WriteResult& /*result*/) override {}

  Config config;
  Context& context;
};

template <typename C>
struct ConnectingSink : OpeningSink<C> {
  using OpeningSink<C>::OpeningSink;
  static void connect() { Opening::attempt(); }
};

template <typename C>
struct SinkWithOpen : OpeningSink<C> {
  using OpeningSink<C>::OpeningSink;
  void open() override { Opening::attempt(); }
};

struct SinkWithItsOwnCheck : ConnectingSink<OpeningConfig> {
  using ConnectingSink::ConnectingSink;
  void open() override { check_connectivity(context, config.connect.policy(), connect); }
};

struct SinkWithItsOwnRetries : ConnectingSink<OpeningConfig> {
  using ConnectingSink::ConnectingSink;
  void open() override { retry_or_throw(context, config.connect.policy(), connect); }
};

struct PacedSink : ConnectingSink<OpeningConfig> {
  using ConnectingSink::ConnectingSink;
  void open() override {
    pacer.acquire();
    connect();
  }
  HttpPacer pacer{"http://127.0.0.1:1", /*requests_per_second=*/0.001, context};
};

struct SinkWithItsOwnPolicy : ConnectingSink<OpeningConfig> {
  using ConnectingSink::ConnectingSink;
  static RetryPolicy connect_policy(const Config& /*config*/) { return {.max_attempts = 2}; }
};

struct ProbedSource : PagedSource {
  using Config = OpeningConfig;
  static constexpr Descriptor kDescriptor{.id = "acme", .summary = "Has no connect"};

  ProbedSource(Config /*config*/, Context& context) : PagedSource(context, {}) {}
  Page fetch(const PageRequest& /*request*/) override {
    Opening::attempt();
    return {.items = {{.cursor = Cursor::number(1), .payload = "first"}}};
  }
};

TEST_F(Opening, RetriesConnectOnNewObjectsUntilThePolicyGivesUp) {
  testing::SinkOf<ConnectingSink<OpeningConfig>> sink;
  EXPECT_EQ(sink->open(kFourAttempts).value_or(Outcome{}).text, "down (after 4 attempts)");
  EXPECT_EQ(objects, 4);
  EXPECT_EQ(sink.host().retries().size(), 3U);
}

TEST_F(Opening, RetriesOpenUntilItSucceeds) {
  back_end = [] {
    if (attempts < 3) throw std::runtime_error("a client library's exception");
  };
  EXPECT_FALSE(testing::SinkOf<SinkWithOpen<OpeningConfig>>()->open(kFourAttempts));
  EXPECT_EQ(attempts, 3);
}

TEST_F(Opening, DoesNotMultiplyAConnectorsOwnCheck) {
  EXPECT_EQ(testing::SinkOf<SinkWithItsOwnCheck>()->open(kFourAttempts).value_or(Outcome{}).text, "down (after 4 attempts)");
  EXPECT_EQ(attempts, 4);
}

TEST_F(Opening, DoesNotMultiplyAConnectorsOwnRetries) {
  EXPECT_EQ(testing::SinkOf<SinkWithItsOwnRetries>()->open(kFourAttempts).value_or(Outcome{}).text, "down (after 4 attempts)");
  EXPECT_EQ(attempts, 4);
}

TEST_F(Opening, KeepsTheRequestLimitBetweenAttempts) {
  EXPECT_EQ(testing::SinkOf<PacedSink>()->open(kFourAttempts).value_or(Outcome{}).code, "http.rate_limited");
  EXPECT_EQ(attempts, 1);
}

TEST_F(Opening, TakesThePolicyOfTheClass) {
  EXPECT_TRUE(testing::SinkOf<SinkWithItsOwnPolicy>()->open(kFourAttempts));
  EXPECT_EQ(attempts, 2);
}

TEST_F(Opening, WithoutSettingsRetriesConnectByDefaultAndOpenNever) {
  EXPECT_TRUE(testing::SinkOf<ConnectingSink<OpeningBareConfig>>()->open());
  EXPECT_EQ(attempts, static_cast<int>(RetryKeys{}.max_attempts));
  attempts = 0;
  EXPECT_TRUE(testing::SinkOf<SinkWithOpen<OpeningBareConfig>>()->open());
  EXPECT_EQ(attempts, 1);
}

TEST_F(Opening, DoesNotRetryARefusalOrABug) {
  back_end = [] { throw ConnectorError("http.status", "refused", {.http_status = 401}); };
  EXPECT_EQ(testing::SourceOf<ProbedSource>()->open(kFourAttempts).value_or(Outcome{}).http_status, 401);
  back_end = [] { throw std::logic_error("a bug"); };
  EXPECT_EQ(testing::SourceOf<ProbedSource>()->open(kFourAttempts).value_or(Outcome{}).outcome_class, OutcomeClass::kFatal);
  EXPECT_EQ(attempts, 2);
}

TEST_F(Opening, ProbesAPagedSourceWithFetchAndPassesNoItem) {
  testing::SourceOf<ProbedSource> source;
  EXPECT_TRUE(source->open(kFourAttempts));
  EXPECT_EQ(attempts, 4);
  back_end = [] {};
  ASSERT_FALSE(source->open(kFourAttempts));
  EXPECT_EQ(source->poll().records.size(), 1U);
}

TEST_F(Opening, LeavesAStalePositionAndALargePageToThePoll) {
  back_end = [] { throw ConnectorError("http.status", "unknown cursor", {.http_status = 404}); };
  EXPECT_FALSE(testing::SourceOf<ProbedSource>()->open(kFourAttempts, "7"));
  EXPECT_TRUE(testing::SourceOf<ProbedSource>()->open(kFourAttempts));
  back_end = [] { throw PageTooLarge("http.invalid_response", "too large"); };
  EXPECT_FALSE(testing::SourceOf<ProbedSource>()->open(kFourAttempts));
}

}  // namespace
}  // namespace sluice
