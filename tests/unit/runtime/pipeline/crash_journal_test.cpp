// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/crash_journal.hpp"

#include <gtest/gtest.h>

#include <string>

namespace sluice::pipeline {
namespace {

constexpr std::int64_t kMinuteUs = 60'000'000;

std::string crash(std::int64_t minute, const std::string& connector, const std::string& rest = "SIGSEGV write") {
  return std::to_string(minute * kMinuteUs) + " " + connector + " " + rest + "\n";
}
CrashVerdict judge(const std::string& journal, std::int64_t minute = 1000) {
  return judge_crashes(journal, TimestampUs(minute * kMinuteUs));
}

TEST(CrashJournal, HoldsBackWhoCrashedThreeTimesWithinTenMinutes) {
  const CrashVerdict verdict = judge(crash(1, "bad") + crash(2, "other") + crash(5, "bad") + crash(11, "bad", "SIGABRT -"));
  ASSERT_EQ(verdict.held.size(), 1U);
  const Quarantine& held = verdict.held.at("bad");
  EXPECT_EQ(held.last.value(), 11 * kMinuteUs);
  EXPECT_EQ(held.signal, "SIGABRT");
  EXPECT_EQ(held.call, "");
}

TEST(CrashJournal, SaysWhenTheNameOfAThreadIsAllThatItKnows) {
  const auto where = [](const std::string& call) {
    const std::string line = crash(1, "bad", "SIGSEGV " + call);
    return where_crashed(judge(line + line + line).held.at("bad"));
  };
  EXPECT_EQ(where("write"), "in `write`");
  EXPECT_EQ(where("-"), "outside of a call into its plugin");
  EXPECT_TRUE(where("thread").ends_with("another connector with the same plugin may be the cause")) << where("thread");
}

TEST(CrashJournal, LetsGoWhoCrashesNowAndThen) {
  EXPECT_TRUE(judge(crash(1, "bad") + crash(5, "bad") + crash(12, "bad") + crash(20, "bad")).held.empty());
}

TEST(CrashJournal, CountsFromTheReleaseOn) {
  const std::string before = crash(1, "bad") + crash(2, "bad") + crash(3, "bad");
  EXPECT_FALSE(judge(before).held.empty());
  const std::string released = before + crash(4, "bad", "released");
  EXPECT_TRUE(judge(released + crash(5, "bad") + crash(6, "bad")).held.empty());
  EXPECT_FALSE(judge(released + crash(5, "bad") + crash(6, "bad") + crash(7, "bad")).held.empty());
}

TEST(CrashJournal, KeepsTheLinesThatStillMatter) {
  const std::string held = crash(1, "bad") + crash(2, "bad") + crash(3, "bad");
  const CrashVerdict verdict = judge(crash(0, "once") + held + crash(995, "new"), 1000);
  EXPECT_EQ(verdict.kept, held + crash(995, "new"));
  EXPECT_EQ(judge(verdict.kept, 1000).kept, verdict.kept);
}

TEST(CrashJournal, PassesOverWhatIsNoLineOfIts) {
  const std::string good = crash(1, "bad") + crash(2, "bad");
  for (const std::string& garbage :
       {std::string("\n"), std::string("x bad SIGSEGV write\n"), std::string("1 bad\n"), std::string("1 bad SIGSEGV\n"),
        std::string("1 bad released now\n"), std::string("1 bad SIGSEGV write more\n"), std::string(5, '\0') + "\n"}) {
    const CrashVerdict verdict = judge(good + garbage);
    EXPECT_TRUE(verdict.held.empty()) << garbage;
    EXPECT_FALSE(judge(good + garbage + crash(3, "bad")).held.empty()) << garbage;
  }
  const std::string torn = crash(3, "bad").substr(0, 12);
  EXPECT_TRUE(judge(good + torn, 3).held.empty());
  EXPECT_EQ(judge(good + torn, 3).kept, good);
}

}  // namespace
}  // namespace sluice::pipeline
