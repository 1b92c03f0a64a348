// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/simulation/transactions/world.hpp"

namespace sluice::sim::transactions {
namespace {

std::uint64_t from_environment(const char* name, std::uint64_t otherwise) {
  const char* const given = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  return given != nullptr ? std::stoull(given) : otherwise;
}

Counts run_seeds(std::uint64_t first, std::uint64_t count) {
  fmt::print("SLUICE_TEST_SEED={} SLUICE_TRANSACTION_SEEDS={}\n", first, count);
  Counts sum;
  for (std::uint64_t i = 0; i < count && !::testing::Test::HasFailure(); ++i) {
    const SeedResult result = run_seed(first + i);
    if (result.violation) ADD_FAILURE() << "SLUICE_TEST_SEED=" << first + i << ": " << result.violation->message;
    for (const auto& [name, times] : result.counts) sum[name] += times;
  }
  for (const auto& [name, times] : sum) fmt::print("{:>9} {}\n", times, name);
  return sum;
}

TEST(Transactions, AreAtomicDurableAndEndUnderFaults) {
  run_seeds(from_environment("SLUICE_TEST_SEED", system_random().next()), from_environment("SLUICE_TRANSACTION_SEEDS", 20));
}

TEST(Transactions, MeetEveryFaultAndOutcome) {
  Counts counts = run_seeds(1, 20);
  if (HasFailure()) return;
  for (const char* name : {"commits",
                           "aborts",
                           "transactions that time out",
                           "transactions that a sweep aborts",
                           "power losses",
                           "process kills",
                           "crashes inside a disk operation",
                           "long elections",
                           "trims into an open transaction",
                           "requests that time out",
                           "requests to a deposed coordinator",
                           "requests that arrive after their repeat",
                           "connections in use that the coordinator closes",
                           "appends of a deposed coordinator",
                           "steps of a deposed coordinator",
                           "appends with an unknown outcome",
                           "outputs that are stored in part",
                           "compactions of the coordinator's log",
                           "decided transactions that a new coordinator finishes",
                           "steps that a later transaction overtook",
                           "ends before their begin",
                           "CONCURRENT_TRANSACTIONS",
                           "epoch bumps after an unknown outcome",
                           "repeated batches",
                           "fenced batches",
                           "fenced zombies",
                           "fetches of an unstable offset",
                           "reads that wait for an open transaction",
                           "reads of a compacted prefix",
                           "reads that need an aborted block",
                           "commits that a backup aborts",
                           "restores"})
    EXPECT_GT(counts[name], 0U) << name;
}

TEST(Transactions, RepeatForTheSameSeed) {
  EXPECT_EQ(run_seed(1).counts, run_seed(1).counts);
}

struct Breach {
  const char* name;
  BrokenRule rule;
  Violation::Kind causes;

  friend std::ostream& operator<<(std::ostream& out, const Breach& breach) { return out << breach.name; }
};

class BrokenTransactionRule : public ::testing::TestWithParam<Breach> {};

INSTANTIATE_TEST_SUITE_P(
    Transactions, BrokenTransactionRule,
    ::testing::Values(Breach{"StepsFollowTheirRecords", BrokenRule::kStepsFollowTheirRecords, Violation::Kind::kTorn},
                      Breach{"RepliesWaitForAnAppend", BrokenRule::kRepliesWaitForAnAppend, Violation::Kind::kLostCommit},
                      Breach{"OffsetsJoinTheDecision", BrokenRule::kOffsetsJoinTheDecision, Violation::Kind::kTorn},
                      Breach{"BackupAbortsLaterCommits", BrokenRule::kBackupAbortsLaterCommits, Violation::Kind::kTorn},
                      Breach{"BackupCutsDecisionsBeforeRecords", BrokenRule::kBackupCutsDecisionsBeforeRecords, Violation::Kind::kTorn},
                      Breach{"CoordinatorSweeps", BrokenRule::kCoordinatorSweeps, Violation::Kind::kStuck},
                      Breach{"OlderConnectionsClose", BrokenRule::kOlderConnectionsClose, Violation::Kind::kAbortedRead},
                      Breach{"ConnectionsOfEarlierTermsClose", BrokenRule::kConnectionsOfEarlierTermsClose, Violation::Kind::kAbortedRead}),
    ::testing::PrintToStringParamName());

TEST_P(BrokenTransactionRule, FailsTheSimulation) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    const std::optional<Violation> violation = run_seed(seed, GetParam().rule).violation;
    if (!violation || violation->kind != GetParam().causes) continue;
    fmt::print("seed {}: {}\n", seed, violation->message);
    EXPECT_FALSE(run_seed(seed).violation) << "the seed also fails with the rule intact";
    return;
  }
  FAIL() << "no seed noticed the broken rule";
}

}  // namespace
}  // namespace sluice::sim::transactions
