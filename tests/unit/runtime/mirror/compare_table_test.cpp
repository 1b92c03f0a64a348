// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/compare/compare_table.hpp"

#include <cstdlib>
#include <set>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "tests/unit/runtime/mirror/simulated_mirror.hpp"

namespace sluice::mirror {
namespace {

using Lines = std::multiset<std::string>;
constexpr int kRuns = 10;

class CompareTable : public testing::TestWithParam<Method> {
 protected:
  CompareTable() { fmt::print("SLUICE_TEST_SEED={}\n", seed_); }

  SimulatedMirror make(std::uint64_t rows) { return {GetParam(), rows, seed_++}; }
  static bool has_key() { return GetParam() != Method::kRowHashes; }
  static Comparison compare(SimulatedMirror& mirror) { return compare_table(mirror, GetParam()).value(); }

  static Lines lines(const Comparison& comparison) {
    constexpr auto kKinds = std::to_array({"changed", "missing", "extra", "undecided"});
    Lines out;
    for (const Finding& finding : comparison.findings) {
      out.insert(fmt::format("{} {} x{}", kKinds.at(static_cast<std::size_t>(finding.kind)), *finding.key.at(0), finding.count));
    }
    return out;
  }

  // Inserts, updates and deletes keys from 100 on. Row 1 changes in every transaction, and row 2 comes and goes.
  static void add_workload(SimulatedMirror& mirror) {
    mirror.workload = [&mirror] {
      const std::uint64_t key = 100 + (mirror.random() % 1200);
      mirror.write(key, mirror.random() % 4 == 0 ? std::nullopt : std::optional(mirror.random()));
      mirror.write(1, mirror.random());
      mirror.write(2, mirror.source.contains(2) ? std::nullopt : std::optional<std::uint64_t>(2));
    };
  }

 private:
  static std::uint64_t first_seed() {
    const char* given = std::getenv("SLUICE_TEST_SEED");
    return given != nullptr ? std::strtoull(given, nullptr, 10) : std::random_device{}();
  }

  std::uint64_t seed_ = first_seed();
};

TEST_P(CompareTable, EqualTablesAreReadOnceAndNoRowIsListed) {
  for (const std::uint64_t rows : {0U, 1U, 200U, 1001U}) {
    SimulatedMirror mirror = make(rows);
    const Comparison result = compare(mirror);
    EXPECT_EQ(lines(result), Lines{});
    EXPECT_TRUE(result.complete);
    EXPECT_EQ(result.rows, rows);
    EXPECT_EQ(mirror.rows_read, 2 * rows);
    EXPECT_EQ(mirror.rows_listed, 0U);
  }
}

TEST_P(CompareTable, FindsExtraRowsBeyondBothEndsAndInAnEmptyTable) {
  for (const std::uint64_t rows : {0U, 400U}) {
    SimulatedMirror mirror = make(rows);
    mirror.target[0] = {.value = 0, .version = 1};
    mirror.target[9000] = {.value = 9000, .version = 1};
    EXPECT_EQ(lines(compare(mirror)), (Lines{"extra 0 x1", "extra 9000 x1"}));
  }
}

TEST_P(CompareTable, ReportsExactlyTheDamagedRowsWhileWritesGoOn) {
  for (int run = 0; run < kRuns; ++run) {
    SimulatedMirror mirror = make(1000);
    add_workload(mirror);
    mirror.target[10].value = 77;
    mirror.target.erase(20);
    mirror.target[5000] = {.value = 5000, .version = 1};
    const Comparison result = compare(mirror);
    EXPECT_TRUE(result.complete);
    EXPECT_EQ(lines(result), has_key() ? (Lines{"changed 10 x1", "missing 20 x1", "extra 5000 x1"})
                                       : (Lines{"missing 10 x1", "extra 77 x1", "missing 20 x1", "extra 5000 x1"}));
  }
}

TEST_P(CompareTable, ADamagedRowThatAlwaysChangesIsUndecided) {
  SimulatedMirror mirror = make(300);
  add_workload(mirror);
  // Without a key, the sink cannot apply an update to a damaged row, so the row stays as it is.
  mirror.target[has_key() ? 1 : 5000] = {.value = 1, .version = 1, .untouched = 9};
  EXPECT_EQ(lines(compare(mirror)), Lines{has_key() ? "undecided 1 x1" : "extra 1 x1"});
}

TEST_P(CompareTable, ProvesADifferenceWithoutRowVersions) {
  SimulatedMirror mirror = make(10);
  mirror.target[50] = {.value = 50, .version = 0};
  EXPECT_EQ(lines(compare(mirror)), Lines{"extra 50 x1"});
}

TEST(ResumedComparison, ReadsOnlyTheRestAndNeverPassesADifference) {
  SimulatedMirror mirror(Method::kKeyRanges, 2000, 1);
  mirror.target[1500].value = 77;
  Resumption last;
  const auto save = [&](const Key& after, std::uint64_t rows) { last = {.after = after, .rows = rows}; };
  ASSERT_EQ(compare_table(mirror, Method::kKeyRanges, {.save = save}).value().findings.size(), 1U);
  EXPECT_GT(last.rows, 1000U);
  EXPECT_LT(last.rows, 1500U);

  mirror.target[10].value = 77;
  const Comparison rest = compare_table(mirror, Method::kKeyRanges, last).value();
  EXPECT_EQ(rest.rows, 2000U);
  ASSERT_EQ(rest.findings.size(), 1U);
  EXPECT_EQ(rest.findings[0].key, Key{"1500"});
}

TEST_P(CompareTable, CountsDuplicates) {
  SimulatedMirror mirror = make(10);
  for (std::uint64_t key = 11; key <= 14; ++key) mirror.target[key] = {.value = 3, .version = 1};
  EXPECT_EQ(lines(compare(mirror)), has_key() ? (Lines{"extra 11 x1", "extra 12 x1", "extra 13 x1", "extra 14 x1"}) : Lines{"extra 3 x4"});
}

TEST_P(CompareTable, StopsEarlyWhenEveryRowDiffers) {
  constexpr std::uint64_t kRows = 120'000;
  SimulatedMirror mirror = make(kRows);
  mirror.page_rows = 10'000;
  for (auto& [key, row] : mirror.target) row.untouched = 1;
  const Comparison result = compare(mirror);
  EXPECT_FALSE(result.complete);
  EXPECT_EQ(result.findings.size(), kFindingsMax);
  EXPECT_EQ(std::ranges::count(result.findings, Finding::Kind::kUndecided, &Finding::kind), 0);
  EXPECT_LT(mirror.rows_listed, kRows / 2);
  EXPECT_LT(mirror.rows_read, 16 * kRows);
}

INSTANTIATE_TEST_SUITE_P(Methods, CompareTable, testing::Values(Method::kKeyRanges, Method::kKeyHashes, Method::kRowHashes));

}  // namespace
}  // namespace sluice::mirror
