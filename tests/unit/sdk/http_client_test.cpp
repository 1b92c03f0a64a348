// SPDX-License-Identifier: Apache-2.0
#include <sluice/http_client.hpp>

#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <iterator>
#include <set>
#include <thread>

#include <sluice/gzip.hpp>
#include <sluice/http/url.hpp>
#include <sluice/testing/loopback_server.hpp>

namespace sluice {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HttpReply;
using testing::HttpSeen;
using testing::LoopbackServer;

constexpr Verdict kNobodyToBlame{OutcomeClass::kTransient, OutcomeScope::kConnector};

Verdict verdict_of(const HttpResult& result, bool idempotent = true) {
  const auto outcome = http_outcome(result, idempotent);
  return outcome ? Verdict{outcome->outcome_class, outcome->scope} : Verdict{};
}

class HttpClientTest : public ::testing::Test {
 protected:
  std::stop_source stop_;
  HttpClient client_{HttpOptions{}, stop_.get_token()};
};

TEST_F(HttpClientTest, SendsMethodHeadersAndBody) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.status = 201, .body = "made"}; });
  const HttpHeader headers[] = {{"Idempotency-Key", "a:b:0:1:2"}, {"Authorization", "Bearer secret"}, {"X-Empty", ""}};
  const std::string url = server.url("/in?x=1");
  const HttpResult& result = client_.perform({.method = "POST", .url = url, .headers = headers, .body = std::string_view("a\0b", 3)});
  EXPECT_EQ(result.end, HttpEnd::kAnswered);
  EXPECT_EQ(result.status, 201);
  EXPECT_EQ(result.body, "made");
  EXPECT_EQ(http_outcome(result, false), std::nullopt);
  const auto seen = server.seen();
  ASSERT_EQ(seen.size(), 1U);
  EXPECT_EQ(seen[0].method, "POST");
  EXPECT_EQ(seen[0].target, "/in?x=1");
  EXPECT_EQ(seen[0].header("idempotency-key"), "a:b:0:1:2");
  EXPECT_EQ(seen[0].header("authorization"), "Bearer secret");
  EXPECT_EQ(seen[0].header("x-empty"), "");
  EXPECT_EQ(seen[0].header("content-type"), std::nullopt);
  EXPECT_EQ(seen[0].header("expect"), std::nullopt);
  EXPECT_EQ(seen[0].body, std::string("a\0b", 3));
}

TEST_F(HttpClientTest, UsesOneConnectionForManyRequests) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.body = "ok"}; });
  const std::string url = server.url();
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(client_.perform({.method = i % 2 == 0 ? "POST" : "GET", .url = url, .body = i % 2 == 0 ? "x" : ""}).status, 200);
  }
  for (const HttpSeen& request : server.seen()) EXPECT_EQ(request.connection, 0U);
}

TEST_F(HttpClientTest, DoesNotFollowRedirects) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.status = 302, .headers = {{"Location", "/elsewhere"}}}; });
  const HttpResult& result = client_.perform({.url = server.url()});
  EXPECT_EQ(result.status, 302);
  EXPECT_EQ(verdict_of(result), kNobodyToBlame);
  EXPECT_EQ(server.seen().size(), 1U);
}

TEST_F(HttpClientTest, ReportsRetryAfterInSecondsAndAsADateWhateverTheStatus) {
  LoopbackServer server([](const HttpSeen& request) {
    const std::string value = request.target == "/past"     ? "Sun, 06 Nov 1994 08:49:37 GMT"
                              : request.target == "/future" ? "Fri, 31 Dec 2100 23:59:59 GMT"
                                                            : request.target.substr(1);
    return HttpReply{.status = request.target == "/8" ? 429 : 503, .headers = {{"Retry-After", value}}};
  });
  EXPECT_EQ(client_.perform({.url = server.url("/7")}).retry_after, seconds(7));
  EXPECT_EQ(client_.perform({.url = server.url("/8")}).retry_after, seconds(8));
  EXPECT_EQ(client_.perform({.url = server.url("/0")}).retry_after, Duration{0});
  EXPECT_EQ(client_.perform({.url = server.url("/past")}).retry_after, Duration{0});
  EXPECT_GE(client_.perform({.url = server.url("/future")}).retry_after, std::chrono::hours(24 * 365));
}

TEST_F(HttpClientTest, KeepsAtMostTheBoundOfABody) {
  LoopbackServer server(
      [](const HttpSeen& request) { return HttpReply{.body = std::string(request.target == "/huge" ? 8 << 20 : 3000, 'x')}; });
  HttpClient client({.max_body = 1 * kKiB}, stop_.get_token());
  for (const char* path : {"/large", "/huge", "/large"}) {
    const HttpResult& result = client.perform({.url = server.url(path)});
    EXPECT_EQ(result.end, HttpEnd::kAnswered) << path << ": " << result.problem;
    EXPECT_EQ(result.status, 200);
    EXPECT_EQ(result.body.size(), 1024U);
    EXPECT_TRUE(result.body_cut);
  }
}

TEST_F(HttpClientTest, TellsRefusedFromBrokenOff) {
  std::string refused;
  {
    LoopbackServer server([](const HttpSeen&) { return HttpReply{}; });
    refused = server.url();
    EXPECT_EQ(client_.perform({.url = refused}).status, 200);
  }
  // After a request on the same handle that had been sent: nothing of that one may be counted for this one.
  const HttpResult& result = client_.perform({.method = "POST", .url = refused, .body = "x"});
  EXPECT_EQ(result.end, HttpEnd::kNotSent);
  EXPECT_EQ(verdict_of(result, false), kNobodyToBlame);
  EXPECT_FALSE(result.problem.empty());
}

TEST_F(HttpClientTest, CountsAResetAfterTheRequestAsSent) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kReset}; });
  const HttpResult& result = client_.perform({.method = "POST", .url = server.url(), .body = "x"});
  EXPECT_EQ(result.end, HttpEnd::kBrokenAfterSending) << result.problem;
  EXPECT_EQ(verdict_of(result, false), (Verdict{OutcomeClass::kAmbiguous, OutcomeScope::kRecord}));
  EXPECT_EQ(verdict_of(result, true), (Verdict{OutcomeClass::kTransient, OutcomeScope::kRecord}));
}

TEST_F(HttpClientTest, CountsATimeoutAfterTheRequestAsSent) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  HttpClient client({.total_timeout = milliseconds(100)}, stop_.get_token());
  const HttpResult& result = client.perform({.method = "POST", .url = server.url(), .body = "x"});
  EXPECT_EQ(result.end, HttpEnd::kBrokenAfterSending) << result.problem;
}

TEST_F(HttpClientTest, TakesTheCallsDeadlineIfItIsEarlier) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  const auto now = std::chrono::steady_clock::now();
  const auto deadline = std::chrono::duration_cast<std::chrono::nanoseconds>((now + milliseconds(100)).time_since_epoch()).count();
  EXPECT_EQ(client_.perform({.url = server.url(), .deadline_ns = static_cast<std::uint64_t>(deadline)}).end, HttpEnd::kBrokenAfterSending);
  EXPECT_LT(std::chrono::steady_clock::now() - now, seconds(10));
  EXPECT_EQ(client_.perform({.url = server.url(), .deadline_ns = 1}).end, HttpEnd::kNotSent);
  EXPECT_EQ(server.seen().size(), 1U);
}

TEST(HttpPerformOnce, FollowsProxyVariablesOnlyIfAsked) {
  LoopbackServer origin([](const HttpSeen&) { return HttpReply{.body = "origin"}; });
  LoopbackServer proxy([](const HttpSeen&) { return HttpReply{.body = "proxy"}; });
  const std::string url = origin.url();
  // NOLINTBEGIN(concurrency-mt-unsafe): the servers' threads do not read the environment
  setenv("http_proxy", proxy.url().c_str(), 1);
  setenv("no_proxy", "other.invalid", 1);
  EXPECT_EQ(http_perform_once({}, {.url = url}).body, "origin");
  EXPECT_EQ(http_perform_once({.proxy_from_environment = true}, {.url = url}).body, "proxy");
  setenv("no_proxy", "127.0.0.1", 1);
  EXPECT_EQ(http_perform_once({.proxy_from_environment = true}, {.url = url}).body, "origin");
  unsetenv("http_proxy");
  unsetenv("no_proxy");
  // NOLINTEND(concurrency-mt-unsafe)
}

TEST(HttpPerformOnce, LimitsTheDecompressedBody) {
  const std::string text(3000, 'x');
  LoopbackServer server([&](const HttpSeen&) { return HttpReply{.body = gzip_compress(text), .headers = {{"Content-Encoding", "gzip"}}}; });
  const std::string url = server.url();
  EXPECT_EQ(http_perform_once({}, {.url = url}).body, gzip_compress(text));
  EXPECT_EQ(http_perform_once({.decompress = true}, {.url = url}).body, text);
  EXPECT_TRUE(http_perform_once({.max_body = kKiB, .decompress = true}, {.url = url}).body_cut);
}

TEST(HttpPerformOnce, KeepsALiteralPathAndListsTheHeaders) {
  LoopbackServer server([](const HttpSeen& request) { return HttpReply{.headers = {{"X-Seen", request.target}, {"x-seen", "a\r\n b"}}}; });
  const std::string url = server.url("/a/../b");
  EXPECT_EQ(http_perform_once({}, {.url = url}).header("X-SEEN"), "/b, a b");
  const auto headers = http_perform_once({}, {.url = url, .literal_path = true}).headers();
  EXPECT_EQ(std::ranges::count(headers, std::pair<std::string, std::string>("X-Seen", "/a/../b")), 1);
}

TEST(HttpPerformOnce, TellsAnAbsentServerFromABrokenResponse) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kClose}; });
  const std::string url = server.url();
  EXPECT_EQ(http_perform_once({}, {.method = "POST", .url = url}).fault, HttpFault::kBroken);
  EXPECT_EQ(server.seen().size(), 1U);
  server.stop();
  const HttpResult result = http_perform_once({}, {.url = url});
  EXPECT_EQ(result.fault, HttpFault::kUnreachable);
  EXPECT_EQ(result.os_error, ECONNREFUSED);
  EXPECT_FALSE(result.summary.empty());
  EXPECT_EQ(result.summary.find("127.0.0.1"), std::string::npos);
}

TEST(ParseUrl, ResolvesAndGivesTheOrigin) {
  const ParsedUrl url = parse_url("../c?x=1#part", "https://user:key@Example.invalid/a/b/");
  EXPECT_EQ(url.origin, "https://example.invalid:443");
  EXPECT_EQ(url.text, "https://Example.invalid/a/c?x=1");
  EXPECT_NE(parse_url("http://host:port/").problem, "");
  EXPECT_NE(parse_url(std::string_view("http://a\0b", 10)).problem, "");
}

TEST_F(HttpClientTest, RefusesWhatIsNoHttp) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{}; });
  for (const char* url : {"file:///etc/passwd", "ftp://127.0.0.1/", "not a url", "", "http://"}) {
    const HttpResult& result = client_.perform({.url = url});
    EXPECT_EQ(result.end, HttpEnd::kNotSent) << url;
  }
  const std::string tls_on_a_plain_port = "https" + server.url().substr(4);
  HttpClient impatient({.connect_timeout = milliseconds(100)}, stop_.get_token());
  EXPECT_EQ(impatient.perform({.url = tls_on_a_plain_port}).end, HttpEnd::kNotSent);
}

TEST_F(HttpClientTest, RefusesHeadersThatWouldSmuggleOthers) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{}; });
  for (const HttpHeader& header : {HttpHeader{"X-A", "1\r\nX-B: 2"}, HttpHeader{"X-A\nX-B", "1"}, HttpHeader{"", "1"}}) {
    const HttpResult& result = client_.perform({.url = server.url(), .headers = {&header, 1}});
    EXPECT_EQ(result.end, HttpEnd::kNotSent);
    EXPECT_EQ(result.problem.find("X-B: 2"), std::string::npos) << "a value may be a secret";
  }
  EXPECT_TRUE(server.seen().empty());
}

TEST_F(HttpClientTest, CancelEndsARunningRequestAndEveryLaterOne) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  std::thread canceller([&] {
    EXPECT_TRUE(server.wait_for_requests(1));
    stop_.request_stop();
  });
  const auto start = std::chrono::steady_clock::now();
  const HttpResult& result = client_.perform({.url = server.url()});
  EXPECT_EQ(result.end, HttpEnd::kCancelled);
  EXPECT_LT(std::chrono::steady_clock::now() - start, seconds(15));
  canceller.join();
  EXPECT_EQ(client_.perform({.url = server.url()}).end, HttpEnd::kCancelled);
  EXPECT_EQ(http_outcome(result, true)->outcome_class, OutcomeClass::kCancelled);
  EXPECT_EQ(server.seen().size(), 1U);
}

TEST_F(HttpClientTest, SeveralRequestsEndInAnyOrder) {
  LoopbackServer server([](const HttpSeen& request) {
    if (request.target == "/hangs") return HttpReply{.action = HttpReply::Action::kHang};
    return HttpReply{.body = request.body};
  });
  const std::string hanging = server.url("/hangs");
  const std::string echo = server.url("/echo");
  const std::string bodies[] = {"", "one", "two", "three"};
  client_.start({.url = hanging}, 0);
  for (std::size_t i = 1; i < std::size(bodies); ++i) client_.start({.method = "POST", .url = echo, .body = bodies[i]}, i);
  EXPECT_EQ(client_.in_flight(), 4U);
  std::set<std::size_t> ended;
  for (int i = 0; i < 3; ++i) {
    const HttpFinished finished = client_.next();
    EXPECT_EQ(finished.result.body, bodies[finished.tag]);
    ended.insert(finished.tag);
  }
  EXPECT_EQ(ended, (std::set<std::size_t>{1, 2, 3}));
  stop_.request_stop();
  const HttpFinished cancelled = client_.next();
  EXPECT_EQ(cancelled.tag, 0U);
  EXPECT_EQ(cancelled.result.end, HttpEnd::kCancelled);
  EXPECT_EQ(client_.in_flight(), 0U);
}

TEST_F(HttpClientTest, TakesNoMoreAtOnceThanItsMaximum) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  const std::string url = server.url();
  EXPECT_THROW((void)client_.next(), FatalError);
  for (std::size_t i = 0; i < kHttpRequestsMax; ++i) client_.start({.url = url}, i);
  EXPECT_THROW(client_.start({.url = url}, 0), FatalError);
}

TEST_F(HttpClientTest, AnswersCarryTheStatusTheBodyAndAHint) {
  LoopbackServer server([](const HttpSeen&) { return HttpReply{.status = 401, .body = std::string(5000, 'b')}; });
  const auto outcome = http_outcome(client_.perform({.url = server.url()}), true);
  ASSERT_TRUE(outcome);
  EXPECT_EQ(outcome->http_status, 401);
  EXPECT_EQ(outcome->code, "http.status");
  EXPECT_LT(outcome->text.size(), 600U);
  EXPECT_NE(outcome->hint.find("credentials"), std::string::npos);
}

TEST(HttpOutcome, ATlsErrorOfNginxBlamesNoRecord) {
  const auto response = [](int status, const std::string& title) {
    HttpResult result;
    result.end = HttpEnd::kAnswered;
    result.status = status;
    result.body = "<html>\r\n<head><title>" + title + "</title></head>\r\n<body>\r\n<center><h1>400 Bad Request</h1></center>";
    return result;
  };
  for (const auto& [code, title] : {std::pair(495, "400 The SSL certificate error"),
                                    {496, "400 No required SSL certificate was sent"},
                                    {497, "400 The plain HTTP request was sent to HTTPS port"}}) {
    EXPECT_EQ(verdict_of(response(400, title)), kNobodyToBlame) << title;
    EXPECT_EQ(http_outcome(response(400, title), true).value_or(Outcome{}).http_status, code);
    EXPECT_EQ(verdict_of(response(code, "Error")), kNobodyToBlame) << code;
  }
  EXPECT_EQ(verdict_of(response(400, "400 Bad Request")), (Verdict{OutcomeClass::kPermanent, OutcomeScope::kRecord}));
}

TEST(HttpOutcome, AnHtmlPageIsReducedToItsTitleOrFirstText) {
  const auto text_of = [](std::string body) {
    HttpResult result;
    result.end = HttpEnd::kAnswered;
    result.status = 404;
    result.body = std::move(body);
    return http_outcome(result, true).value_or(Outcome{}).text;
  };
  const std::string prefix = "the server answered 404: ";
  const std::string page = "\n<!DOCTYPE HTML>\n<html><!-- a > b --><STYLE>a>b{}</style><script>f('</p>')</script>\n<h1> Gone </h1>x</html>";
  EXPECT_EQ(text_of(page), prefix + "Gone");
  EXPECT_EQ(text_of("<html>\r\n<head><title>Not Found</title></head><body>nginx</body></html>"), prefix + "Not Found");
  for (const char* kept : {"<Error><Code>NoSuchKey</Code></Error>", R"({"error": "<html>"})", "<html><body>"}) {
    EXPECT_EQ(text_of(kept), prefix + kept);
  }
  for (std::size_t size = 1; size < page.size(); ++size) EXPECT_TRUE(text_of(page.substr(0, size)).starts_with(prefix)) << size;
}

}  // namespace
}  // namespace sluice
