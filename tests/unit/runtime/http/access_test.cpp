// SPDX-License-Identifier: Apache-2.0
#include <atomic>
#include <thread>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "runtime/api/http/access/api_keys.hpp"
#include "runtime/api/http/access/audit_log.hpp"
#include "runtime/api/http/access/login_throttle.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::http {
namespace {

TEST(ApiKeysTest, NameAndSecretMustBelongToTheSameKey) {
  ApiKeys keys;
  keys.add("ops", Role::kAdmin, "secret-of-ops");
  keys.add("shop", Role::kReadWrite, "secret-of-shop", {"shop"});
  ASSERT_NE(keys.authenticate("shop", "secret-of-shop"), nullptr);
  EXPECT_EQ(keys.authenticate("shop", "secret-of-shop")->role, Role::kReadWrite);
  EXPECT_EQ(keys.authenticate("ops", "secret-of-shop"), nullptr);
  EXPECT_EQ(keys.authenticate("", "secret-of-shop"), nullptr);
  EXPECT_EQ(keys.authenticate("shop", ""), nullptr);
}

TEST(ApiKeysTest, StreamsMatchExactly) {
  const ApiKeys::Key limited{.streams = {"shop", "logs"}};
  EXPECT_TRUE(limited.may_use("logs"));
  for (const char* other : {"shop2", "sho", "Shop", "", "*"}) EXPECT_FALSE(limited.may_use(other)) << other;
  EXPECT_TRUE(ApiKeys::Key().may_use("any"));
}

class LoginThrottleTest : public ::testing::Test {
 protected:
  using enum LoginThrottle::Decision;

  LoginThrottle::Decision guess(std::string_view address) { return throttle_.check(address, std::to_string(guesses_++), false, now_); }
  LoginThrottle::Decision log_in(std::string_view address) { return throttle_.check(address, "correct", true, now_); }
  void exhaust(std::string_view address) {
    for (int i = 0; i < LoginThrottle::kBurst; ++i) ASSERT_EQ(guess(address), kRejected);
  }

  LoginThrottle throttle_;
  std::atomic<int> guesses_ = 0;
  std::chrono::nanoseconds now_ = std::chrono::hours(1);
};

TEST_F(LoginThrottleTest, ThrottledAddressLearnsNothingUntilTheIntervalHasPassed) {
  exhaust("192.0.2.1");
  EXPECT_EQ(guess("192.0.2.1"), kThrottled);
  EXPECT_EQ(log_in("192.0.2.1"), kThrottled);
  EXPECT_EQ(log_in("192.0.2.2"), kAccepted);
  now_ += LoginThrottle::kInterval;
  EXPECT_EQ(log_in("192.0.2.1"), kAccepted);
  EXPECT_EQ(guess("192.0.2.1"), kRejected);
  EXPECT_EQ(guess("192.0.2.1"), kThrottled) << "a correct login must not reset the count";
}

TEST_F(LoginThrottleTest, ParallelGuessesShareOneLimit) {
  std::atomic<int> answered = 0;
  {
    std::vector<std::jthread> threads(8);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&] {
        for (int i = 0; i < 50; ++i) answered += guess("192.0.2.1") == kRejected ? 1 : 0;
      });
    }
  }
  EXPECT_EQ(answered, LoginThrottle::kBurst);
}

TEST_F(LoginThrottleTest, OutdatedKeyIsThrottledWithoutLockingOutItsAddress) {
  for (int i = 0; i < 100; ++i) EXPECT_EQ(throttle_.check("::1", "old", false, now_), i < LoginThrottle::kBurst ? kRejected : kThrottled);
  EXPECT_EQ(log_in("::1"), kAccepted);
  EXPECT_EQ(throttle_.check("::1", "old", true, now_), kAccepted) << "the key was added again";
}

TEST_F(LoginThrottleTest, OneHostCannotChangeItsAddress) {
  exhaust("2001:db8::1");
  EXPECT_EQ(guess("2001:db8::ffff:2"), kThrottled);
  EXPECT_EQ(guess("2001:db8:0:1::1"), kRejected);
  exhaust("192.0.2.1");
  EXPECT_EQ(guess("::ffff:192.0.2.1"), kThrottled);
  EXPECT_EQ(guess("::ffff:192.0.2.2"), kRejected);
}

TEST_F(LoginThrottleTest, ManyAddressesNeitherGrowTheTableNorEvictAThrottledOne) {
  exhaust("192.0.2.1");
  for (std::size_t i = 0; i < LoginThrottle::kAddressesMax + 50; ++i)
    ASSERT_EQ(guess(fmt::format("10.0.{}.{}", i / 256, i % 256)), kRejected);
  EXPECT_EQ(throttle_.tracked_addresses(), LoginThrottle::kAddressesMax);
  EXPECT_EQ(guess("192.0.2.1"), kThrottled);
}

TEST(AuditLogTest, ClientTextCannotForgeAFieldOrALine) {
  EXPECT_EQ(format_audit_line({.key_name = "ops", .peer = "192.0.2.7:1", .action = "POST", .object = "/a", .outcome = "200"}),
            "POST /a by 192.0.2.7:1 with key 'ops': 200");
  EXPECT_EQ(
      format_audit_line({.peer = "unix uid=1 pid=2", .action = "X", .object = "a by 'b'\n\xff", .outcome = "403", .details = "n=)\r"}),
      "X a%20by%20%27b%27%0A%FF by unix uid=1 pid=2: 403 (n=%29%0D)");
  EXPECT_TRUE(format_audit_line({.object = std::string(100'000, 'a'), .outcome = "403"}).ends_with("... by -: 403"));
}

TEST(AuditLogTest, SecretIsMaskedBeforeItIsEscaped) {
  logging::add_secrets({"an audit 'secret'"});
  EXPECT_EQ(audit_word("/an audit 'secret'/x"), "/***/x");
}

}  // namespace
}  // namespace sluice::http
