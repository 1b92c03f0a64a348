// SPDX-License-Identifier: Apache-2.0
// Snapshots in row blocks, through polls that end inside a block, nacks and restarts.
#include <deque>
#include <iostream>
#include <random>

#include <sluice/json_document.hpp>

#include "cdc_source.hpp"
#include "database.hpp"

namespace sluice::postgres {
namespace {

class SnapshotBlocks : public ::testing::Test {
 protected:
  static constexpr std::string_view kOneTime = R"("snapshot_only": true, "whole_transactions": true)";
  static constexpr std::string_view kCapture = R"("publication": "p", "slot": "s", "snapshot_chunk_rows": 300)";
  enum class Faults : std::uint8_t { kNone, kNacks, kRestarts };

  static std::uint64_t seed() {
    const char* const given = std::getenv("SLUICE_TEST_SEED");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
    const std::uint64_t value = given != nullptr ? std::stoull(given) : std::random_device()();
    std::cout << "SLUICE_TEST_SEED=" << value << std::endl;
    return value;
  }
  std::uint32_t draw(std::uint32_t low, std::uint32_t high) { return std::uniform_int_distribution(low, high)(random_); }

  void open(std::string_view mode, const std::optional<std::string>& state) {
    source_.emplace();
    db_.await("SELECT count(*) = 0 FROM pg_replication_slots WHERE active");
    ASSERT_EQ(problem((*source_)->open(settings(fmt::format(R"("tables": ["t"], "mirror_protocol": 2, {})", mode)), state)), "");
  }

  // Returns the key and the row of each acknowledged event. Without faults, the host takes no blocks.
  Lines read(std::string_view mode, Faults faults) {
    open(mode, std::nullopt);
    Lines rows;
    std::deque<testing::PollReport> in_flight;
    JsonDocument document;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
    while (std::chrono::steady_clock::now() < deadline) {
      auto report = (*source_)->poll(
          {.max_records = draw(1, 200), .max_bytes = draw(8'000, 200'000), .wait = Duration(20), .takes_blocks = faults != Faults::kNone});
      if (report.failure) throw std::runtime_error(problem(report.failure));
      blocks_ += report.blocks;
      if (report.result_requested) in_flight.push_back(std::move(report));
      if (in_flight.empty() || (in_flight.size() == 1 && draw(0, 1) == 0)) continue;
      if (faults != Faults::kNone && draw(0, 5) == 0) {
        in_flight.clear();
        EXPECT_EQ(problem((*source_)->nack()), "");
        const std::optional<std::string> stored = (*source_)->stored_state();
        if (faults == Faults::kRestarts && stored) open(mode, stored);
        continue;
      }
      EXPECT_EQ(problem((*source_)->ack()), "");
      for (const testing::TakenRecord& record : in_flight.front().records) {
        if (!record.payload) return rows;  // the end marker
        if (record.key) document.parse(*record.payload)["after"].append_json(rows.emplace_back(*record.key));
      }
      in_flight.pop_front();
    }
    throw std::runtime_error("the snapshot did not end");
  }

  void SetUp() override {
    expected_ = read(kOneTime, Faults::kNone);
    ASSERT_EQ(expected_.size(), 2000U);
    ASSERT_EQ(blocks_, 0U);
  }
  void TearDown() override { EXPECT_GT(blocks_, 0U); }

  // The key's cells differ from its stored text, and the long rows are records between blocks.
  Client db_ = fresh_database(R"(
      CREATE TABLE t (name text, v text, at timestamptz, PRIMARY KEY (at, name));
      INSERT INTO t SELECT E'"\t' || n, CASE WHEN n % 211 = 0 THEN repeat('x', 6000) END, to_timestamp(n / 3)
      FROM generate_series(1, 2000) n)");
  std::mt19937_64 random_{seed()};
  std::optional<testing::SourceOf<CdcSource>> source_;
  Lines expected_;
  std::uint32_t blocks_ = 0;
};

TEST_F(SnapshotBlocks, AOneTimeReadSendsEachRowOnceDespiteNacks) {
  EXPECT_EQ(read(kOneTime, Faults::kNacks), expected_);
}

TEST_F(SnapshotBlocks, AOneTimeReadResumesInsideABlock) {
  EXPECT_EQ(read(kOneTime, Faults::kRestarts), expected_);
}

TEST_F(SnapshotBlocks, ACaptureSendsEachRowOnceDespiteNacks) {
  EXPECT_EQ(read(kCapture, Faults::kNacks), expected_);
}

TEST_F(SnapshotBlocks, ARestartedCaptureSkipsNoRowOfABlock) {
  Lines rows = read(kCapture, Faults::kRestarts);
  std::set<std::string> seen;
  std::erase_if(rows, [&](const std::string& row) { return !seen.insert(row).second; });
  EXPECT_EQ(rows, expected_);
}

}  // namespace
}  // namespace sluice::postgres
