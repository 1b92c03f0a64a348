// SPDX-License-Identifier: Apache-2.0
#include "http_sink.hpp"
#include "payloads.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <set>
#include <thread>

#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/sink_driver.hpp>

namespace sluice::http_sink {
namespace {

using testing::HttpReply;
using testing::HttpSeen;
using testing::LoopbackServer;
using testing::RecordFailure;
using testing::TestPartition;
using testing::TestRecord;
using testing::WriteReport;

class HttpSinkTest : public ::testing::Test {
 protected:
  // The server does this with every request; a script changes it while it runs.
  void serve(LoopbackServer::Script script) { server_.emplace(std::move(script)); }
  void serve(int status, const std::string& body = "") {
    serve([=](const HttpSeen&) { return HttpReply{.status = status, .body = body}; });
  }
  void start(const std::string& more = "") { start_at(server_->url("/in"), more); }
  void start_at(const std::string& url, const std::string& more = "") {
    // What a probe sees has tests of its own below; the others count requests.
    const std::optional<Outcome> failure = sink_->open("{\"url\": \"" + url + "\", \"probe\": \"none\"" + more + "}");
    ASSERT_FALSE(failure) << failure->text;
    ASSERT_FALSE(sink_->assign({part_}).failure);
  }
  WriteReport write(const Payloads& payloads, std::uint64_t first_offset = 0) {
    std::vector<TestRecord> records;
    for (const std::string& payload : payloads)
      records.push_back({.payload = payload, .format = Format::kText, .offset = first_offset + records.size()});
    return sink_->write(part_, records);
  }
  // What the host does: goes on behind what was accepted, sets records aside that failed for good, gives up at the first other failure.
  void deliver_as_host(const Payloads& payloads) {
    for (std::uint64_t next = 0; next < payloads.size();) {
      const WriteReport report = write(Payloads(payloads.begin() + static_cast<std::ptrdiff_t>(next), payloads.end()), next);
      ASSERT_FALSE(report.failure) << report.failure->text;
      std::uint64_t after = report.accepted_next;
      for (const RecordFailure& failure : report.failed) {
        ASSERT_EQ(failure.outcome.outcome_class, OutcomeClass::kPermanent) << failure.outcome.text;
        ASSERT_EQ(failure.outcome.scope, OutcomeScope::kRecord);
        dead_.push_back(payloads[next + failure.index]);
        after = std::max(after, next + failure.index + 1);
      }
      ASSERT_GT(after, next);
      next = after;
    }
  }

  std::optional<LoopbackServer> server_;
  testing::SinkOf<HttpSink> sink_;
  TestPartition part_;
  Payloads dead_;
};

using HttpSinkRequest = HttpSinkTest;
using HttpSinkFailure = HttpSinkTest;
using HttpSinkBisection = HttpSinkTest;
using HttpSinkItems = HttpSinkTest;
using HttpSinkProbe = HttpSinkTest;

TEST_F(HttpSinkRequest, IndividualSendsThePayloadWithItsKey) {
  serve(200);
  start(R"(, "headers": {"Authorization": "Bearer hush"})");
  const WriteReport report = write({"one", "two"});
  EXPECT_EQ(report.durable_next, 2u);
  const std::vector<HttpSeen> seen = server_->seen();
  ASSERT_EQ(seen.size(), 2u);
  EXPECT_EQ(seen[0].method, "POST");
  EXPECT_EQ(seen[0].target, "/in");
  EXPECT_EQ(seen[1].body, "two");
  EXPECT_EQ(seen[1].header("idempotency-key"), "0123456789abcdeffedcba9876543210:stream:topic:0:1:1");
  EXPECT_EQ(seen[1].header("content-type"), "text/plain; charset=utf-8");
  EXPECT_EQ(seen[1].header("authorization"), "Bearer hush");
  EXPECT_EQ(seen[0].connection, seen[1].connection);
}

TEST_F(HttpSinkRequest, NdjsonSendsLinesWithTheKeyAsId) {
  serve(200);
  start(R"(, "mode": "ndjson", "method": "PUT")");
  EXPECT_EQ(write({"one", "two"}).durable_next, 2u);
  const std::vector<HttpSeen> seen = server_->seen();
  ASSERT_EQ(seen.size(), 1u);
  EXPECT_EQ(seen[0].method, "PUT");
  EXPECT_EQ(seen[0].header("content-type"), "application/x-ndjson");
  EXPECT_EQ(seen[0].header("idempotency-key"), std::nullopt);
  EXPECT_EQ(payloads_of(seen[0]), (Payloads{"one", "two"}));
  const std::string second = seen[0].body.substr(seen[0].body.find('\n') + 1);
  EXPECT_EQ(boost::json::parse(second).at("id").as_string(), "0123456789abcdeffedcba9876543210:stream:topic:0:1:1");
}

TEST_F(HttpSinkRequest, JsonArraySendsOneArray) {
  serve(204);
  start(R"(, "mode": "json_array", "headers": {"content-type": "application/vnd.acme+json"})");
  EXPECT_EQ(write({"one", "two"}).durable_next, 2u);
  const std::vector<HttpSeen> seen = server_->seen();
  ASSERT_EQ(seen.size(), 1u);
  EXPECT_EQ(payloads_of(seen[0]), (Payloads{"one", "two"}));
  EXPECT_EQ(seen[0].header("content-type"), "application/vnd.acme+json");
}

TEST_F(HttpSinkRequest, SplitsByRecordsAndBytes) {
  serve(200);
  start(R"(, "mode": "ndjson", "max_records": 2, "max_bytes": "1KiB")");
  EXPECT_EQ(write({"1", "2", "3", std::string(3000, '4'), "5"}).durable_next, 5u);
  std::vector<std::size_t> sizes;
  for (const HttpSeen& request : server_->seen()) sizes.push_back(payloads_of(request).size());
  EXPECT_EQ(sizes, (std::vector<std::size_t>{2, 1, 1, 1}));
}

TEST_F(HttpSinkRequest, IndividualRefusesATombstone) {
  serve(200);
  start();
  const WriteReport report = sink_->write(part_, std::vector<TestRecord>{{.payload = "a"}, {}, {.payload = "c"}});
  ASSERT_EQ(report.failed.size(), 1u);
  EXPECT_EQ(report.failed[0].index, 1u);
  EXPECT_EQ(report.failed[0].outcome.outcome_class, OutcomeClass::kPermanent);
  EXPECT_EQ(report.durable_next, 1u);
}

struct StatusCase {
  int status;
  OutcomeClass outcome_class;
  OutcomeScope scope;
};
class HttpSinkStatus : public HttpSinkTest, public ::testing::WithParamInterface<StatusCase> {};

TEST_P(HttpSinkStatus, HasItsClassAndScope) {
  const StatusCase& expected = GetParam();
  serve([&](const HttpSeen& request) { return HttpReply{.status = request.body == "bad" ? expected.status : 200, .body = "because"}; });
  start();
  const WriteReport report = write({"good", "bad", "after"});
  EXPECT_EQ(report.durable_next, 1u);
  EXPECT_EQ(report.accepted_next, 1u);
  Outcome outcome;
  if (expected.scope == OutcomeScope::kConnector) {
    ASSERT_TRUE(report.failure);
    EXPECT_TRUE(report.failed.empty());
    outcome = *report.failure;
  } else {
    ASSERT_FALSE(report.failure);
    ASSERT_EQ(report.failed.size(), 1u);
    EXPECT_EQ(report.failed[0].index, 1u);
    outcome = report.failed[0].outcome;
  }
  EXPECT_EQ(outcome.outcome_class, expected.outcome_class);
  EXPECT_EQ(outcome.scope, expected.scope);
  EXPECT_EQ(outcome.http_status, expected.status);
  EXPECT_NE(outcome.text.find("because"), std::string::npos) << outcome.text;
  EXPECT_NE(outcome.text.find("/in"), std::string::npos) << outcome.text;
  EXPECT_EQ(server_->seen().size(), 2u);
}

INSTANTIATE_TEST_SUITE_P(
    Table, HttpSinkStatus,
    ::testing::ValuesIn(std::to_array<StatusCase>({
        {400, OutcomeClass::kPermanent, OutcomeScope::kRecord},    {413, OutcomeClass::kPermanent, OutcomeScope::kRecord},
        {422, OutcomeClass::kPermanent, OutcomeScope::kRecord},    {408, OutcomeClass::kTransient, OutcomeScope::kRecord},
        {425, OutcomeClass::kTransient, OutcomeScope::kRecord},    {429, OutcomeClass::kTransient, OutcomeScope::kRecord},
        {500, OutcomeClass::kTransient, OutcomeScope::kRecord},    {503, OutcomeClass::kTransient, OutcomeScope::kRecord},
        {301, OutcomeClass::kTransient, OutcomeScope::kConnector}, {307, OutcomeClass::kTransient, OutcomeScope::kConnector},
        {401, OutcomeClass::kTransient, OutcomeScope::kConnector}, {403, OutcomeClass::kTransient, OutcomeScope::kConnector},
        {404, OutcomeClass::kTransient, OutcomeScope::kConnector}, {405, OutcomeClass::kTransient, OutcomeScope::kConnector},
        {402, OutcomeClass::kTransient, OutcomeScope::kConnector}, {407, OutcomeClass::kTransient, OutcomeScope::kConnector},
        {410, OutcomeClass::kTransient, OutcomeScope::kConnector}, {421, OutcomeClass::kTransient, OutcomeScope::kConnector},
        {426, OutcomeClass::kTransient, OutcomeScope::kConnector}, {431, OutcomeClass::kTransient, OutcomeScope::kConnector},
    })),
    [](const auto& param) { return std::to_string(param.param.status); });

TEST_F(HttpSinkFailure, PassesRetryAfterOn) {
  serve([](const HttpSeen&) { return HttpReply{.status = 503, .headers = {{"Retry-After", "7"}}}; });
  start(R"(, "mode": "ndjson")");
  const WriteReport report = write({"a", "b"});
  ASSERT_EQ(report.failed.size(), 1u);
  EXPECT_EQ(report.failed[0].index, 0u);
  EXPECT_EQ(report.failed[0].outcome.retry_after, Duration(7000));
  EXPECT_EQ(report.accepted_next, 0u);
}

TEST_F(HttpSinkFailure, UnauthorizedForAWhileMovesNothingAndLosesNothing) {
  int refused = 0;
  serve([&](const HttpSeen&) { return HttpReply{.status = ++refused <= 3 ? 401 : 200}; });
  start(R"(, "mode": "json_array")");
  for (int i = 0; i < 3; ++i) {
    const WriteReport report = write({"a", "b"});
    ASSERT_TRUE(report.failure);
    EXPECT_TRUE(report.failed.empty());
    EXPECT_EQ(report.durable_next, 0u);
  }
  EXPECT_EQ(write({"a", "b"}).durable_next, 2u);
}

TEST_F(HttpSinkFailure, ResetIsTheRecordsFailureAndRefusedTheConnectors) {
  serve([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kReset}; });
  start(R"(, "idempotent": true)");
  const WriteReport reset = write({"a"});
  ASSERT_EQ(reset.failed.size(), 1u);
  EXPECT_EQ(reset.failed[0].outcome.outcome_class, OutcomeClass::kTransient);
  server_->stop();
  const WriteReport refused = write({"a"});
  ASSERT_TRUE(refused.failure);
  EXPECT_EQ(refused.failure->scope, OutcomeScope::kConnector);
  EXPECT_EQ(refused.failure->outcome_class, OutcomeClass::kTransient);
}

TEST_F(HttpSinkFailure, TimeoutAfterSendingIsAmbiguousUnlessResendingIsHarmless) {
  serve([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  const std::string short_timeout = R"(, "timeout": "100ms")";
  start(short_timeout);
  const WriteReport post = write({"a"});
  ASSERT_EQ(post.failed.size(), 1u);
  EXPECT_EQ(post.failed[0].outcome.outcome_class, OutcomeClass::kAmbiguous);
  EXPECT_EQ(post.failed[0].outcome.scope, OutcomeScope::kRecord);
  for (const std::string_view harmless : {R"(, "method": "PUT")", R"(, "idempotent": true)"}) {
    ASSERT_FALSE(sink_->revoke({part_}));
    ASSERT_FALSE(sink_->close());
    start(short_timeout + std::string(harmless));
    const WriteReport put = write({"a"});
    ASSERT_EQ(put.failed.size(), 1u);
    EXPECT_EQ(put.failed[0].outcome.outcome_class, OutcomeClass::kTransient) << harmless;
  }
}

TEST_F(HttpSinkFailure, NoServerBehindTheNameAndNoTlsAreTheConnectorsFailure) {
  serve(200);
  std::string https = server_->url("/in");
  https.replace(0, 4, "https");
  for (const std::string& url : {std::string("http://no-such-host.invalid/in"), https}) {
    testing::SinkOf<HttpSink> sink;
    ASSERT_FALSE(sink->open("{\"url\": \"" + url + "\", \"probe\": \"none\", \"connect_timeout\": \"2s\", \"timeout\": \"3s\"}"));
    ASSERT_FALSE(sink->assign({part_}).failure);
    const WriteReport report = sink->write(part_, Payloads{"a"});
    ASSERT_TRUE(report.failure) << url;
    EXPECT_EQ(report.failure->scope, OutcomeScope::kConnector);
    EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kTransient);
  }
  EXPECT_TRUE(server_->seen().empty());
}

TEST_F(HttpSinkFailure, CancelEndsARequestThatHangs) {
  serve([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  start(R"(, "timeout": "1h")");
  std::thread host([&] {
    EXPECT_TRUE(server_->wait_for_requests(1));
    sink_->cancel();
  });
  const WriteReport report = write({"a"});
  host.join();
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kCancelled);
}

TEST_F(HttpSinkFailure, TextsShowNoCredentials) {
  serve(401);
  std::string url = server_->url("/in?token=hush1#hush2");
  url.insert(7, "user:hush3@");
  start_at(url, R"(, "headers": {"X-Key": "hush4"})");
  const WriteReport report = write({"a"});
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->text.find("hush"), std::string::npos) << report.failure->text;
}

struct AtOnceCase {
  const char* name;
  Ordering ordering;
  const char* mode;
  std::size_t expected;
};
class HttpSinkAtOnce : public HttpSinkTest, public ::testing::WithParamInterface<AtOnceCase> {};

// None of the requests is answered, so those that the server has seen are there at once.
TEST_P(HttpSinkAtOnce, AsManyRequestsAreAtTheServerAsTheOrderAllows) {
  serve([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  part_.ordering = GetParam().ordering;
  start(R"(, "timeout": "1h", "max_in_flight": 4, "max_records": 1, "mode": ")" + std::string(GetParam().mode) + "\"");
  std::thread host([&] {
    EXPECT_TRUE(server_->wait_for_requests(GetParam().expected));
    sink_->cancel();
  });
  std::vector<TestRecord> records;
  for (const char* key : {"a", "b", "c", "a", "d", "e"}) records.push_back({.key = key, .payload = key});
  const WriteReport report = sink_->write(part_, records);
  host.join();
  EXPECT_EQ(report.failure->outcome_class, OutcomeClass::kCancelled);
  EXPECT_EQ(server_->seen().size(), GetParam().expected);
}

INSTANTIATE_TEST_SUITE_P(Orderings, HttpSinkAtOnce,
                         ::testing::Values(AtOnceCase{"None", Ordering::kNone, "individual", 4},
                                           AtOnceCase{"NoneInBulk", Ordering::kNone, "ndjson", 4},
                                           AtOnceCase{"Key", Ordering::kKey, "individual", 3},
                                           AtOnceCase{"KeyInBulk", Ordering::kKey, "ndjson", 1},
                                           AtOnceCase{"Partition", Ordering::kPartition, "individual", 1}),
                         [](const auto& param) { return param.param.name; });

TEST_F(HttpSinkFailure, OfSeveralRequestsOnlyWhatFailedIsSentAgain) {
  std::set<std::string> busy{"r7", "r20"};
  std::vector<std::string> stored;
  serve([&](const HttpSeen& request) {
    if (request.body == "r9") return HttpReply{.status = 422};
    if (busy.erase(request.body) > 0) return HttpReply{.status = 503};
    stored.push_back(request.body);
    return HttpReply{};
  });
  part_.ordering = Ordering::kNone;
  start(R"(, "max_in_flight": 4)");
  Payloads good;
  std::set<std::uint64_t> open;
  for (std::uint64_t i = 0; i < 40; ++i) {
    open.insert(i);
    if (i != 9) good.push_back("r" + std::to_string(i));
  }
  for (int attempt = 0; attempt < 40 && !open.empty(); ++attempt) {
    std::vector<TestRecord> records;
    records.reserve(open.size());
    for (const std::uint64_t offset : open) records.push_back({.payload = "r" + std::to_string(offset), .offset = offset});
    const WriteReport report = sink_->write(part_, records);
    ASSERT_FALSE(report.failure) << report.failure->text;
    std::set<std::uint64_t> again;
    for (const RecordFailure& failure : report.failed) {
      if (failure.outcome.outcome_class != OutcomeClass::kPermanent) again.insert(*records[failure.index].offset);
      open.erase(*records[failure.index].offset);
    }
    open.erase(open.begin(), open.lower_bound(report.accepted_next));
    open.merge(again);
  }
  EXPECT_TRUE(open.empty());
  std::sort(stored.begin(), stored.end());
  std::sort(good.begin(), good.end());
  EXPECT_EQ(stored, good);
}

TEST_F(HttpSinkProbe, SendsTheHeadersAndNoRecord) {
  serve(200);
  ASSERT_FALSE(sink_->open("{\"url\": \"" + server_->url("/in") + R"(", "headers": {"Authorization": "Bearer hush"}})"));
  const std::vector<HttpSeen> seen = server_->seen();
  ASSERT_EQ(seen.size(), 1u);
  EXPECT_EQ(seen[0].method, "HEAD");
  EXPECT_EQ(seen[0].header("authorization"), "Bearer hush");
  EXPECT_EQ(seen[0].body, "");
}

TEST_F(HttpSinkProbe, NoStatusWithholdsTheFirstRecord) {
  int status = 0;
  serve([&](const HttpSeen& request) { return HttpReply{.status = request.method == "POST" ? 200 : status}; });
  const std::set<int> faults{301, 401, 402, 410, 502, 503};
  for (const int each : {204, 301, 400, 401, 402, 403, 404, 405, 410, 500, 501, 502, 503}) {
    status = each;
    testing::SinkOf<HttpSink> sink;
    ASSERT_FALSE(sink->open("{\"url\": \"" + server_->url("/in") + "\"}")) << status;
    const auto is_warning = [](const auto& condition) { return condition.severity == Severity::kWarning; };
    EXPECT_EQ(std::ranges::any_of(sink.host().conditions(), is_warning), status == 500) << status;
    const auto is_failure = [](const auto& condition) { return condition.code == "http.probe_failed"; };
    EXPECT_EQ(std::ranges::any_of(sink.host().conditions(), is_failure), faults.contains(status)) << status;
    sink->assign({testing::TestPartition{}});
    EXPECT_EQ(sink->write({}, Payloads{"a"}).durable_next, 1U) << status;
    EXPECT_TRUE(sink.host().conditions().empty()) << status;
  }
}

TEST_F(HttpSinkProbe, OnlyAFailureToConnectStopsTheOpening) {
  serve([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  ASSERT_FALSE(sink_->open("{\"url\": \"" + server_->url("/in") + R"(", "timeout": "100ms"})"));
  EXPECT_EQ(sink_.host().conditions().size(), 1U);
  const std::string url = server_->url("/in");
  server_.reset();
  testing::SinkOf<HttpSink> sink;
  const std::optional<Outcome> refused = sink->open("{\"url\": \"" + url + "\"}");
  ASSERT_TRUE(refused);
  EXPECT_NE(refused->text.find("refused"), std::string::npos) << refused->text;
  EXPECT_NE(refused->hint.find("nothing listens there"), std::string::npos) << refused->hint;
}

class HttpSinkPoison : public HttpSinkTest, public ::testing::WithParamInterface<std::tuple<std::string, int, std::set<std::string>>> {};

TEST_P(HttpSinkPoison, ExactlyThePoisonedRecordsAreSetAside) {
  const auto& [mode, status, poisoned] = GetParam();
  Payloads delivered;
  serve([&](const HttpSeen& request) {
    const Payloads payloads = payloads_of(request);
    for (const std::string& payload : payloads) {
      if (poisoned.contains(payload)) return HttpReply{.status = status, .body = "bad " + payload};
    }
    delivered.insert(delivered.end(), payloads.begin(), payloads.end());
    return HttpReply{};
  });
  start(", \"mode\": \"" + mode + "\", \"max_records\": 16");
  Payloads all;
  Payloads good;
  for (int i = 0; i < 40; ++i) {
    all.push_back("r" + std::to_string(i));
    if (!poisoned.contains(all.back())) good.push_back(all.back());
  }
  deliver_as_host(all);
  EXPECT_EQ(std::set<std::string>(dead_.begin(), dead_.end()), poisoned);
  EXPECT_EQ(dead_.size(), poisoned.size());
  EXPECT_EQ(delivered, good);
}

INSTANTIATE_TEST_SUITE_P(Modes, HttpSinkPoison,
                         ::testing::Combine(::testing::Values("individual", "ndjson", "json_array"), ::testing::Values(400, 413, 422),
                                            ::testing::Values(std::set<std::string>{"r0"}, std::set<std::string>{"r39"},
                                                              std::set<std::string>{"r7", "r8", "r21"}, std::set<std::string>{})));

TEST_F(HttpSinkBisection, TooManyAtOnceIsHalvedUntilTheyFit) {
  serve([](const HttpSeen& request) { return HttpReply{.status = payloads_of(request).size() > 3 ? 413 : 200}; });
  start(R"(, "mode": "ndjson")");
  const WriteReport report = write({"1", "2", "3", "4", "5", "6", "7", "8", "9"});
  EXPECT_EQ(report.durable_next, 9u);
  EXPECT_TRUE(report.failed.empty());
}

TEST_F(HttpSinkBisection, AnotherFailureInBetweenEndsTheAttemptThere) {
  serve([](const HttpSeen& request) {
    if (request.number == 0) return HttpReply{.status = 400};
    return HttpReply{.status = request.number == 2 ? 503 : 200};
  });
  start(R"(, "mode": "ndjson")");
  const WriteReport report = write({"1", "2", "3", "4"});
  EXPECT_EQ(report.durable_next, 2u);
  ASSERT_EQ(report.failed.size(), 1u);
  EXPECT_EQ(report.failed[0].index, 2u);
  EXPECT_EQ(report.failed[0].outcome.outcome_class, OutcomeClass::kTransient);
}

constexpr std::string_view kBulk = R"(, "mode": "ndjson", "items": {"list": "/items", "status": "/index/status", "error": "/index/error"})";

TEST_F(HttpSinkItems, FailedForGoodAreReportedAndTheOthersDelivered) {
  serve(200, R"({"errors":true,"items":[{"index":{"status":201}},{"index":{"status":400,"error":{"type":"mapper"}}},
                 {"index":{"status":200}},{"index":{"status":409}}]})");
  start(std::string(kBulk));
  const WriteReport report = write({"1", "2", "3", "4"});
  EXPECT_EQ(report.accepted_next, 4u);
  EXPECT_EQ(report.durable_next, 4u);
  ASSERT_EQ(report.failed.size(), 2u);
  EXPECT_EQ(report.failed[0].index, 1u);
  EXPECT_EQ(report.failed[0].outcome.http_status, 400);
  EXPECT_NE(report.failed[0].outcome.text.find("mapper"), std::string::npos) << report.failed[0].outcome.text;
  EXPECT_EQ(report.failed[1].index, 3u);
}

TEST_F(HttpSinkItems, ATransientOneEndsTheAttempt) {
  serve(200, R"({"items":[{"index":{"status":201}},{"index":{"status":429}},{"index":{"status":201}}]})");
  start(std::string(kBulk));
  const WriteReport report = write({"1", "2", "3"});
  EXPECT_EQ(report.durable_next, 1u);
  ASSERT_EQ(report.failed.size(), 1u);
  EXPECT_EQ(report.failed[0].index, 1u);
  EXPECT_EQ(report.failed[0].outcome.outcome_class, OutcomeClass::kTransient);
}

TEST_F(HttpSinkItems, AMissingTableIsTheConnectorsFailure) {
  serve(200, R"({"items":[{"index":{"status":201}},{"index":{"status":404,"error":"no such index"}}]})");
  start(std::string(kBulk));
  const WriteReport report = write({"1", "2"});
  EXPECT_EQ(report.durable_next, 1u);
  EXPECT_TRUE(report.failed.empty());
  ASSERT_TRUE(report.failure);
  EXPECT_EQ(report.failure->scope, OutcomeScope::kConnector);
}

TEST_F(HttpSinkItems, AnErrorWithoutStatusIsForGood) {
  serve(200, R"([{"error":null},{"error":"too wide"},{"error":false},{}])");
  start(R"(, "mode": "json_array", "items": {"error": "/error"})");
  const WriteReport report = write({"1", "2", "3", "4"});
  EXPECT_EQ(report.durable_next, 4u);
  ASSERT_EQ(report.failed.size(), 1u);
  EXPECT_EQ(report.failed[0].index, 1u);
  EXPECT_EQ(report.failed[0].outcome.outcome_class, OutcomeClass::kPermanent);
}

TEST_F(HttpSinkItems, AnUnreadableAnswerMovesNothing) {
  for (const std::string_view body : {"", "ok", "{}", R"({"items":{}})", R"({"items":[{"index":{"status":200}}]})",
                                      R"({"items":[{"index":{"status":200}},{"index":{"status":"x"}}]})",
                                      R"({"items":[{"index":{"status":200}},{"index":{"status":9999}}]})"}) {
    serve(200, std::string(body));
    testing::SinkOf<HttpSink> sink;
    ASSERT_FALSE(sink->open("{\"url\": \"" + server_->url() + "\"" + std::string(kBulk) + "}"));
    ASSERT_FALSE(sink->assign({part_}).failure);
    const WriteReport report = sink->write(part_, Payloads{"1", "2"});
    ASSERT_TRUE(report.failure) << body;
    EXPECT_EQ(report.failure->code, "http.unreadable_items");
    EXPECT_EQ(report.failure->scope, OutcomeScope::kConnector);
    EXPECT_EQ(report.accepted_next, 0u);
  }
}

TEST(HttpSink, RefusesABadConfigurationByItsPlace) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {R"({"url": "x/in"})", "/url"},
      {R"({"url": "http://"})", "/url"},
      {R"({"url": "http:///in"})", "/url"},
      {R"({"url": "http://x:99999/"})", "/url"},
      {R"({"url": "http://x/a b"})", "/url"},
      {R"({"url": "http://x/", "proxy": "y:3128"})", "/proxy"},
      {R"({"url": "http://x/", "key_file": "/k"})", "/key_file"},
      {R"({"url": "http://x/", "retry_statuses": [200]})", "/retry_statuses"},
      {R"({"url": "http://x/", "retry_statuses": [409], "reject_statuses": [409]})", "/reject_statuses"},
      {R"({"url": "http://x/", "compression": "gzip", "headers": {"Content-Encoding": "br"}})", "/headers/Content-Encoding"},
      {R"({"url": "ftp://x/"})", "/url"},
      {R"({"url": "http://x/", "headers": {"X Y": "1"}})", "/headers"},
      {R"({"url": "http://x/", "headers": {"X": "1\r\nHost: y"}})", "/headers/X"},
      {R"({"url": "http://x/", "headers": {"idempotency-key": "1"}})", "/headers/idempotency-key"},
      {R"({"url": "http://x/", "items": {"list": "/a", "status": "/b"}})", "/items"},
      {R"({"url": "http://x/", "mode": "ndjson", "items": {"list": "/a~", "status": "/b"}})", "/items/list"},
      {R"({"url": "http://x/", "mode": "ndjson", "items": {"list": "/a", "status": "/~2"}})", "/items/status"},
      {R"({"url": "http://x/", "mode": "ndjson", "items": {"list": "/a"}})", "/items"},
      {R"({"url": "http://x/", "mode": "lines"})", "/mode"},
  };
  for (const auto& [config, pointer] : cases) {
    testing::SinkOf<HttpSink> sink;
    const std::optional<Outcome> failure = sink->open(config);
    ASSERT_TRUE(failure) << config;
    EXPECT_EQ(failure->outcome_class, OutcomeClass::kInvalidConfig) << config;
    EXPECT_EQ(failure->pointer, pointer) << config;
  }
}

}  // namespace
}  // namespace sluice::http_sink
