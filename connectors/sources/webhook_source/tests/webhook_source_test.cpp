// SPDX-License-Identifier: Apache-2.0
#include "webhook_source.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include <sluice/http_client.hpp>
#include <sluice/testing/conformance.hpp>
#include <sluice/testing/source_driver.hpp>

namespace sluice::webhook_source {
namespace {

using testing::PollReport;
using testing::SourceOf;
using Texts = std::vector<std::string>;

// The address from the connector's log: port 0 takes any free one.
std::string url_of(testing::TestHost& host) {
  constexpr std::string_view kBefore = "listening on ";
  std::string url;
  for (const testing::LogLine& line : host.logs()) {
    if (line.text.starts_with(kBefore)) url = line.text.substr(kBefore.size());
  }
  return url;
}

struct Post {
  std::string url;
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string method = "POST";
};

HttpResult sent(const Post& post) {
  HttpClient client(HttpOptions{}, std::stop_token());
  std::vector<HttpHeader> headers;
  headers.reserve(post.headers.size());
  for (const auto& [name, value] : post.headers) headers.push_back({name, value});
  return client.perform({.method = post.method, .url = post.url, .headers = headers, .body = post.body});
}

// A sender that says just what a test wants it to.
class Connection {
 public:
  explicit Connection(const std::string& url) : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1))));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(socket_, reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
  }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  ~Connection() { ::close(socket_); }

  void say(const std::string& text) const {
    EXPECT_EQ(::send(socket_, text.data(), text.size(), MSG_NOSIGNAL), static_cast<ssize_t>(text.size()));
  }
  // Until the other end closes.
  [[nodiscard]] std::string heard() const {
    std::string text;
    char buffer[4096];
    for (ssize_t size = 0; (size = ::recv(socket_, buffer, sizeof buffer, 0)) > 0;) text.append(buffer, static_cast<std::size_t>(size));
    return text;
  }

 private:
  int socket_;
};

class WebhookSourceTest : public ::testing::Test {
 protected:
  void open(const std::string& more = "") {
    const auto failure = source_->open("{\"port\": 0" + more + "}");
    ASSERT_FALSE(failure) << failure->text;
  }
  [[nodiscard]] std::string url() { return url_of(source_.host()); }
  // Sends it on a thread of its own and returns when its records wait for a poll. For one at a time.
  std::future<HttpResult> deliver(Post post) {
    if (post.url.empty()) post.url = url();
    auto answer = std::async(std::launch::async, [post = std::move(post)] { return sent(post); });
    source_.host().wait_for_wake();
    return answer;
  }
  // Sends it, stores it, and returns what was stored.
  PollReport stored(Post post) {
    auto answer = deliver(std::move(post));
    PollReport report = source_->poll();
    EXPECT_FALSE(source_->ack());
    EXPECT_EQ(answer.get().status, 200);
    return report;
  }

  SourceOf<WebhookSource> source_;
};

TEST_F(WebhookSourceTest, AnswersWhenTheLogHasTheRecordAndNotBefore) {
  open();
  auto answer = deliver({.url = {}, .body = "hello"});
  const PollReport report = source_->poll();
  ASSERT_EQ(report.records.size(), 1U);
  EXPECT_EQ(report.records[0].payload, "hello");
  EXPECT_EQ(report.records[0].key, std::nullopt);
  EXPECT_GT(report.records[0].origin_timestamp_us, 0);
  EXPECT_NE(answer.wait_for(std::chrono::seconds(0)), std::future_status::ready);
  ASSERT_FALSE(source_->ack());
  EXPECT_EQ(answer.get().status, 200);
}

TEST_F(WebhookSourceTest, AsksForARepeatOfWhatTheLogDidNotTake) {
  open(R"(, "come_again": "1500ms")");
  auto answer = deliver({.url = {}, .body = "hello"});
  ASSERT_EQ(source_->poll().records.size(), 1U);
  ASSERT_FALSE(source_->nack());
  const HttpResult refused = answer.get();
  EXPECT_EQ(refused.status, 503);
  EXPECT_EQ(refused.retry_after, std::chrono::seconds(2));
}

TEST_F(WebhookSourceTest, SendsEverybodyAwayWhilePaused) {
  open();
  ASSERT_FALSE(source_->pause());
  const HttpResult refused = sent({.url = url(), .body = "hello"});
  EXPECT_EQ(refused.status, 503);
  EXPECT_EQ(refused.retry_after, std::chrono::seconds(5));
  ASSERT_FALSE(source_->resume());
  EXPECT_EQ(stored({.url = {}, .body = "again"}).records.size(), 1U);
  EXPECT_EQ(source_.host().metric("turned_away_total"), 1);
}

TEST_F(WebhookSourceTest, SendsAwayWhatDoesNotFitItsQueue) {
  open(R"(, "queue_records": 1)");
  auto first = deliver({.url = {}, .body = "first"});
  EXPECT_EQ(sent({.url = url(), .body = "second"}).status, 503);
  ASSERT_EQ(source_->poll().records.size(), 1U);
  ASSERT_FALSE(source_->ack());
  EXPECT_EQ(first.get().status, 200);
}

TEST_F(WebhookSourceTest, RefusesALongBodyAndTakesOneOfExactlyTheLimit) {
  open(R"(, "max_body": "1KiB")");
  const HttpResult refused = sent({.url = url(), .body = std::string(1025, 'x')});
  EXPECT_EQ(refused.status, 413);
  EXPECT_NE(refused.body.find("1024"), std::string::npos);
  EXPECT_EQ(stored({.url = {}, .body = std::string(1024, 'x')}).records.size(), 1U);
}

TEST_F(WebhookSourceTest, DoesNotTakeABodyOfUnsaidLengthForNone) {
  open();
  for (const std::string head : {"POST / HTTP/1.1\r\nHost: x\r\n", "POST / HTTP/1.0\r\n"}) {
    const Connection sender(url());
    sender.say(head + "\r\norder 17");
    const std::string answer = sender.heard();
    EXPECT_TRUE(answer.starts_with("HTTP/1.1 411 ")) << head << answer;
  }
  EXPECT_TRUE(source_->poll().records.empty());
}

TEST_F(WebhookSourceTest, AConnectionThatIsIdleMakesRoomForANewOne) {
  open(R"(, "max_connections": 1)");
  const Connection silent(url());
  EXPECT_EQ(stored({.url = {}, .body = "hello"}).records.size(), 1U);
  EXPECT_EQ(silent.heard(), "");
}

TEST_F(WebhookSourceTest, MakesARecordOfEachLine) {
  open(R"(, "mode": "ndjson")");
  const PollReport report = stored({.url = {}, .body = "{\"a\":1}\r\n\n{\"a\":2}\n{broken\n\xff"});
  ASSERT_EQ(report.records.size(), 4U);
  EXPECT_EQ(report.records[0].payload, "{\"a\":1}");
  EXPECT_EQ(report.records[0].format, Format::kJson);
  EXPECT_EQ(report.records[1].payload, "{\"a\":2}");
  EXPECT_EQ(report.records[2].payload, "{broken");
  EXPECT_EQ(report.records[2].format, Format::kText);
  EXPECT_EQ(report.records[3].format, Format::kRaw);
}

TEST_F(WebhookSourceTest, KeepsTheHeadersThatItIsToldTo) {
  open(R"(, "headers": ["x-event", "X-Absent"], "key_header": "X-Account")");
  const PollReport report =
      stored({.url = {}, .body = "{}", .headers = {{"X-Event", "push"}, {"X-Other", "?"}, {"X-Event", "ping"}, {"X-Account", "7"}}});
  ASSERT_EQ(report.records.size(), 1U);
  EXPECT_EQ(report.records[0].headers, (std::vector<std::pair<std::string, std::string>>{{"x-event", "push"}, {"x-event", "ping"}}));
  EXPECT_EQ(report.records[0].key, "7");
}

TEST_F(WebhookSourceTest, AsksForItsSecret) {
  open(R"(, "secret": "Bearer abc")");
  EXPECT_EQ(sent({.url = url(), .body = "x"}).status, 403);
  EXPECT_EQ(sent({.url = url(), .body = "x", .headers = {{"Authorization", "Bearer abd"}}}).status, 403);
  EXPECT_EQ(sent({.url = url(), .body = "x", .headers = {{"Authorization", "Bearer abcd"}}}).status, 403);
  EXPECT_EQ(stored({.url = {}, .body = "x", .headers = {{"authorization", "Bearer abc"}}}).records.size(), 1U);
}

TEST_F(WebhookSourceTest, ShowsARejectionUntilARequestSucceeds) {
  open(R"(, "secret": "abc")");
  ASSERT_EQ(sent({.url = url(), .body = "x"}).status, 403);
  ASSERT_EQ(source_.host().conditions().size(), 1U);
  EXPECT_NE(source_.host().conditions()[0].text.find("403: the header Authorization"), std::string::npos);
  stored({.url = {}, .body = "x", .headers = {{"Authorization", "abc"}}});
  EXPECT_TRUE(source_.host().conditions().empty());
}

TEST_F(WebhookSourceTest, RetryAfterIsConfigurable) {
  open(R"(, "retry_after": "9s")");
  ASSERT_FALSE(source_->pause());
  EXPECT_EQ(sent({.url = url(), .body = "x"}).retry_after, std::chrono::seconds(9));
}

TEST_F(WebhookSourceTest, TakesPostsAtItsPathAlone) {
  open(R"(, "path": "/hook")");
  const std::string base = url().substr(0, url().rfind('/'));
  EXPECT_EQ(sent({.url = base + "/", .body = "x"}).status, 404);
  EXPECT_EQ(sent({.url = base + "/hook", .body = "x", .method = "PUT"}).status, 405);
  EXPECT_EQ(sent({.url = base + "/hook", .body = "", .method = "HEAD"}).status, 200) << "whoever looks before it sends";
  EXPECT_EQ(stored({.url = base + "/hook?from=here", .body = "x"}).records.size(), 1U);
}

TEST_F(WebhookSourceTest, LetsNobodyWaitWhenItCloses) {
  open();
  auto answer = deliver({.url = {}, .body = "hello"});
  ASSERT_EQ(source_->poll().records.size(), 1U);
  const std::string url = this->url();
  ASSERT_FALSE(source_->close());
  EXPECT_EQ(answer.get().status, 503);
  EXPECT_EQ(sent({.url = url, .body = "late"}).end, HttpEnd::kNotSent);
}

TEST_F(WebhookSourceTest, GivesUpWaitingForTheLogAfterItsTimeout) {
  open(R"(, "timeout": "500ms")");
  auto answer = deliver({.url = {}, .body = "hello"});
  EXPECT_EQ(answer.get().status, 503);
  ASSERT_EQ(source_->poll().records.size(), 1U) << "it may be in the log all the same";
  ASSERT_FALSE(source_->ack());
}

TEST(WebhookSourceOpen, NamesAPortThatIsTaken) {
  SourceOf<WebhookSource> first;
  ASSERT_FALSE(first->open(R"({"port": 0})"));
  const std::string url = url_of(first.host());
  const std::string port = url.substr(url.rfind(':') + 1, url.rfind('/') - url.rfind(':') - 1);
  SourceOf<WebhookSource> second;
  const auto failure = second->open("{\"port\": " + port + "}");
  ASSERT_TRUE(failure);
  EXPECT_EQ(failure->outcome_class, OutcomeClass::kTransient);
  EXPECT_NE(failure->text.find(port), std::string::npos);
}

TEST(WebhookSourceOpen, RefusesWhatCannotBe) {
  const std::pair<const char*, const char*> faulty[] = {
      {R"({"port": 0, "address": "example.com"})", "/address"},
      {R"({"port": 0, "encoding": "klingon"})", "/encoding"},
      {R"({"port": 0, "signature": {"header": "X-Signature"}})", "/signature/header"},
      {R"({"port": 0, "signature": {"secret": "hush"}})", "/signature/secret"},
      {R"({"port": 0, "tls": {"client_ca_file": "/ca.pem"}})", "/tls/cert_file"},
      {R"({"port": 0, "path": "hook"})", "/path"},
      {R"({"port": 0, "secret": ""})", "/secret"},
      {R"({"port": 0, "queue_bytes": "1KiB"})", "/queue_bytes"},
      {R"({"port": 0, "headers": [""]})", "/headers"},
  };
  for (const auto& [config, pointer] : faulty) {
    SourceOf<WebhookSource> source;
    const auto failure = source->open(config);
    ASSERT_TRUE(failure) << config;
    EXPECT_EQ(failure->pointer, pointer) << failure->text;
  }
}

TEST(WebhookSourceOpen, WarnsOfAnOpenDoor) {
  SourceOf<WebhookSource> source;
  ASSERT_FALSE(source->open(R"({"port": 0, "address": "0.0.0.0"})"));
  EXPECT_EQ(source.host().logs().back().level, LogLevel::kWarn);
}

// A sender that posts one row after the other, each until it is answered with 200.
// What fails or hangs is the sender, and then nothing comes.
class WebhookSubject final
    : public testing::SourceSubjectOf<WebhookSource, testing::kNoFailures | testing::kNoHanging | testing::kNoUnreadable> {
 public:
  [[nodiscard]] std::string config() const override { return R"({"port": 0})"; }
  std::vector<std::string> rows() override {
    Texts rows;
    for (int i = 0; i < 15; ++i) rows.push_back("row " + std::to_string(i));
    return rows;
  }
  void wait_for_rows() override {
    if (answer_.valid() && answer_.get().status == 200) ++next_;
    if (next_ == rows().size()) return;
    answer_ = std::async(std::launch::async, [post = Post{.url = url_of(host()), .body = rows()[next_]}] { return sent(post); });
    host().wait_for_wake();
  }

 private:
  std::future<HttpResult> answer_;
  std::size_t next_ = 0;
};
SLUICE_SOURCE_CONFORMANCE(WebhookSourceConformance, WebhookSubject);

}  // namespace
}  // namespace sluice::webhook_source
