// SPDX-License-Identifier: Apache-2.0
#include <sluice/http/api.hpp>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <mutex>
#include <thread>

#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/test_host.hpp>

namespace sluice {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// Each refresh token is valid once, and only the newest access token is valid.
class HttpApiTest : public ::testing::Test {
 protected:
  [[nodiscard]] HttpApiSettings settings(const std::string& keys = "") const {
    return parse_config<HttpApiSettings>(R"({"url": ")" + server_.url("/v1?k=1") + '"' + (keys.empty() ? "" : ", " + keys) + "}");
  }
  [[nodiscard]] HttpApiSettings rotating(const std::string& configured = "refresh-token-0", const std::string& secret = "") const {
    return settings(R"("oauth2": {"token_url": ")" + server_.url("/token") + R"(", "client_id": "c", "client_secret": ")" + secret +
                    R"(", "refresh_token": ")" + configured + "\"}");
  }
  // The error of one request from a new client, which has an empty code on success.
  Outcome request(const HttpApiSettings& config) {
    HttpApi api(config, context_);
    return request(api);
  }
  static Outcome request(HttpApi& api, std::string_view target = "/items") {
    try {
      api.get_json(target);
      return {};
    } catch (const OutcomeError& error) {
      return error.outcome();
    }
  }
  void script(std::function<std::optional<testing::HttpReply>(const testing::HttpSeen&)> first) {
    const std::scoped_lock lock(mutex_);
    first_ = std::move(first);
  }
  void during_refresh(const std::function<void()>& action) {
    script([action](const testing::HttpSeen& seen) {
      if (seen.target == "/token") action();
      return std::nullopt;
    });
  }
  [[nodiscard]] std::string stored() const { return host_.secret_state().at("oauth2"); }

  testing::HttpReply reply_to(const testing::HttpSeen& seen) {
    const std::scoped_lock lock(mutex_);
    if (const auto reply = first_ ? first_(seen) : std::nullopt) return *reply;
    if (seen.target != "/token") {
      const std::string login = seen.header("authorization").value_or("");
      if (login.empty() || login == "Bearer access-token-" + std::to_string(generation_)) return {.body = "[1]"};
      return {.status = 401, .body = "unknown " + login};
    }
    ++refreshes_;
    if (!(seen.body + '&').starts_with("grant_type=refresh_token&refresh_token=refresh-token-" + std::to_string(generation_) + '&')) {
      return {.status = 400, .body = R"({"error": "invalid_grant"})"};
    }
    const std::string next = std::to_string(++generation_);
    return {.body =
                R"({"expires_in": 100, "access_token": "access-token-)" + next + R"(", "refresh_token": "refresh-token-)" + next + "\"}"};
  }

  testing::TestHost host_;
  Context context_{host_.table()};
  std::mutex mutex_;
  std::function<std::optional<testing::HttpReply>(const testing::HttpSeen&)> first_;
  std::atomic<int> generation_{0};
  std::atomic<int> refreshes_{0};
  testing::LoopbackServer server_{[this](const testing::HttpSeen& seen) { return reply_to(seen); }};
};

TEST_F(HttpApiTest, ATargetIsAPathOrAUrlOfTheSameOrigin) {
  HttpApi api(settings(), context_);
  EXPECT_EQ(api.url_of("items?a=b", {{"q", "x y&"}}), server_.url("/v1/items?k=1&a=b&q=x%20y%26"));
  EXPECT_EQ(api.url_of(""), server_.url("/v1?k=1"));
  EXPECT_EQ(api.url_of(server_.url("/other")), server_.url("/other"));
  const testing::LoopbackServer other([](const testing::HttpSeen&) { return testing::HttpReply{}; });
  EXPECT_THAT(request(api, other.url()).text, HasSubstr("leads to"));
  EXPECT_TRUE(other.seen().empty());
}

TEST_F(HttpApiTest, AnErrorShowsTheReasonWithoutTheToken) {
  EXPECT_EQ(request(settings(R"("token": "a-wrong-token")")).text, "the server answered 401: unknown Bearer ***");
}

TEST_F(HttpApiTest, OnlyAPostBlamesItsRecords) {
  script([](const testing::HttpSeen&) { return testing::HttpReply{.status = 422}; });
  HttpApi api(settings(), context_);
  EXPECT_EQ(request(api).outcome_class, OutcomeClass::kTransient);
  try {
    api.post("/items", "[]");
    FAIL();
  } catch (const OutcomeError& error) {
    EXPECT_EQ(error.outcome().outcome_class, OutcomeClass::kPermanent);
  }
}

TEST_F(HttpApiTest, NoWorkerSendsBeforeRetryAfter) {
  host_.use_manual_clock();
  HttpApi api(settings(), context_);
  script([](const testing::HttpSeen&) { return testing::HttpReply{.status = 429, .headers = {{"Retry-After", "900"}}}; });
  EXPECT_EQ(request(api).retry_after, std::chrono::seconds(900));
  script(nullptr);
  host_.advance(std::chrono::seconds(800));
  const Outcome held = request(settings());
  EXPECT_EQ(held.retry_after, std::chrono::seconds(100));
  EXPECT_EQ(held.http_status, 429);
  EXPECT_EQ(server_.seen().size(), 1U);
  host_.advance(std::chrono::seconds(100));
  EXPECT_EQ(request(api).code, "");
}

TEST_F(HttpApiTest, A403WithRetryAfterIsARateLimit) {
  host_.use_manual_clock();
  script([](const testing::HttpSeen&) { return testing::HttpReply{.status = 403, .headers = {{"Retry-After", "900"}}}; });
  EXPECT_EQ(request(settings()).hint, "the server limits the rate of requests: if this lasts, send fewer");
}

TEST_F(HttpApiTest, TheLimitSpacesTheRequestsOfAllWorkers) {
  host_.use_manual_clock();
  HttpPacer first(server_.url(), 4, context_);
  HttpPacer second(server_.url(), 4, context_);
  EXPECT_TRUE(first.try_acquire());
  host_.advance(Duration{249});
  EXPECT_FALSE(second.try_acquire());
  host_.advance(Duration{1});
  EXPECT_TRUE(second.try_acquire());
  context_.request_stop();
  EXPECT_THROW(first.acquire(), CancelledError);
}

TEST_F(HttpApiTest, ARestartReusesTheStoredTokenUntilItExpires) {
  host_.use_manual_clock();
  EXPECT_EQ(request(rotating()).code, "");
  EXPECT_EQ(server_.seen()[0].body, "grant_type=refresh_token&refresh_token=refresh-token-0&client_id=c");
  EXPECT_EQ(request(rotating()).code, "");
  EXPECT_EQ(refreshes_, 1);
  host_.advance(std::chrono::seconds(90));
  EXPECT_EQ(request(rotating("refresh-token-0", "new secret")).code, "");
  EXPECT_THAT(stored(), StartsWith("refresh-token-2\naccess-token-2\nv1 "));
}

// The Python SDK's test uses the same value.
TEST_F(HttpApiTest, ReadsTheSpecifiedFormatAndIgnoresAnExpiredLease) {
  generation_ = 7;
  host_.restore_secret_state({{"oauth2", "refresh-token-7\naccess-token-6\nv1 0 1000 5 0 5549121170806454189"}});
  EXPECT_EQ(request(rotating()).code, "");
}

TEST_F(HttpApiTest, ANewConfiguredTokenWinsAndARollbackKeepsTheNewest) {
  ASSERT_EQ(request(rotating()).code, "");
  const Outcome rejected = request(rotating("a-typing-error"));
  EXPECT_THAT(rejected.hint, HasSubstr("oauth2.refresh_token"));
  EXPECT_GE(rejected.retry_after, std::chrono::minutes(15));
  EXPECT_EQ(request(rotating()).code, "");
  generation_ = 50;
  EXPECT_EQ(request(rotating("refresh-token-50")).code, "");
  EXPECT_EQ(request(rotating()).code, "");
  EXPECT_EQ(refreshes_, 3);
}

TEST_F(HttpApiTest, A401RefreshesOnceAndAResponseWithoutARefreshTokenKeepsIt) {
  ASSERT_EQ(request(rotating()).code, "");
  script([](const testing::HttpSeen& seen) {
    return seen.target == "/token" ? testing::HttpReply{.body = R"({"access_token": "other"})"} : testing::HttpReply{.status = 401};
  });
  EXPECT_EQ(request(rotating()).http_status, 401);
  EXPECT_EQ(server_.seen().size(), 5U);
  EXPECT_THAT(stored(), StartsWith("refresh-token-1\nother\n"));
}

TEST_F(HttpApiTest, A401ReplacesTheStoredTokenEvenIfTheLimitForbidsTheRepeat) {
  HttpApiSettings slow = rotating();
  slow.max_requests_per_second = 0.01;
  script([](const testing::HttpSeen& seen) {
    return seen.header("authorization") == "Bearer access-token-1" ? std::optional(testing::HttpReply{.status = 401}) : std::nullopt;
  });
  EXPECT_EQ(request(slow).http_status, 401);
  EXPECT_EQ(request(slow).code, "");
}

TEST_F(HttpApiTest, AMissingTokenEndpointDoesNotLookLikeAMissingResource) {
  script([](const testing::HttpSeen&) { return testing::HttpReply{.status = 404}; });
  const Outcome error = request(rotating());
  EXPECT_THAT(error.text, HasSubstr("404"));
  EXPECT_EQ(error.http_status, 0);
}

TEST_F(HttpApiTest, ConcurrentWorkersRefreshOnce) {
  {
    std::vector<std::jthread> workers(4);
    for (std::jthread& worker : workers) worker = std::jthread([this] { EXPECT_EQ(request(rotating()).text, ""); });
  }
  EXPECT_EQ(refreshes_, 1);
}

TEST_F(HttpApiTest, NothingIsSpentWithoutAWritableStore) {
  host_.fail_secret_writes(true);
  EXPECT_EQ(request(rotating()).code, "secret_state.failed");
  host_.withhold_secret_state();
  EXPECT_EQ(request(rotating()).code, "secret_state.unavailable");
  EXPECT_TRUE(server_.seen().empty());
}

TEST_F(HttpApiTest, UnstoredTokensAreNotUsedAndSurviveTheClient) {
  during_refresh([this] { host_.fail_secret_writes(true); });
  EXPECT_EQ(request(rotating()).code, "secret_state.failed");
  EXPECT_EQ(server_.seen().size(), 1U);
  host_.fail_secret_writes(false);
  EXPECT_EQ(request(rotating()).code, "");
  EXPECT_EQ(refreshes_, 1);
}

TEST_F(HttpApiTest, ACancellationLetsTheRefreshFinish) {
  during_refresh([this] { context_.request_stop(); });
  EXPECT_EQ(request(rotating()).outcome_class, OutcomeClass::kCancelled);
  EXPECT_THAT(stored(), StartsWith("refresh-token-1\n"));
}

TEST_F(HttpApiTest, ClientCredentialsAloneRefuseARefreshToken) {
  EXPECT_THROW((void)parse_config<OauthClientSettings>(R"({"refresh_token": "r"})"), ConfigError);
  EXPECT_THROW((void)request_oauth_token(rotating().oauth2, {}, {}), ConfigError);
}

}  // namespace
}  // namespace sluice
