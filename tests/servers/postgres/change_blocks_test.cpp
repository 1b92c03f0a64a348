// SPDX-License-Identifier: Apache-2.0
// Changes in mixed blocks, through nacks, restarts and polls that end inside a group of blocks.
#include <deque>
#include <iostream>
#include <random>

#include "cdc_source.hpp"
#include "database.hpp"

namespace sluice::postgres {
namespace {

class ChangeBlocks : public ::testing::TestWithParam<bool> {
 protected:
  enum class Faults : std::uint8_t { kNone, kNacks, kRestarts };
  using Topics = std::map<std::string, Lines>;

  static std::uint64_t seed() {
    const char* const given = std::getenv("SLUICE_TEST_SEED");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
    const std::uint64_t value = given != nullptr ? std::stoull(given) : std::random_device()();
    std::cout << "SLUICE_TEST_SEED=" << value << std::endl;
    return value;
  }
  std::uint32_t draw(std::uint32_t low, std::uint32_t high) { return std::uniform_int_distribution(low, high)(random_); }

  void close() {
    source_.emplace();
    db_.await("SELECT count(*) = 0 FROM pg_replication_slots WHERE active");
  }
  void open(const std::optional<std::string>& state) {
    close();
    const std::string members =
        fmt::format(R"("tables": ["a", "b"], "publication": "p", "slot": "s", "snapshot": false, "whole_transactions": {})", GetParam());
    ASSERT_EQ(problem((*source_)->open(settings(members), state)), "");
  }

  // Returns the acknowledged records up to the next truncate event. Without faults, the host takes no blocks.
  Topics read(Faults faults) {
    Topics topics;
    std::deque<testing::PollReport> in_flight;
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
    for (std::set<std::string> truncates; std::chrono::steady_clock::now() < deadline;) {
      auto report = (*source_)->poll({.max_records = draw(50, 600),
                                      .max_bytes = draw(30'000, 300'000),
                                      .max_record_bytes = 1U << 20,
                                      .wait = Duration(20),
                                      .takes_blocks = faults != Faults::kNone});
      if (report.failure) throw std::runtime_error(problem(report.failure));
      blocks_ += report.blocks;
      if (report.result_requested) in_flight.push_back(std::move(report));
      if (in_flight.empty() || (in_flight.size() == 1 && draw(0, 1) == 0)) continue;
      if (faults != Faults::kNone && draw(0, 4) == 0) {
        in_flight.clear();
        EXPECT_EQ(problem((*source_)->nack()), "");
        if (faults == Faults::kRestarts) open(std::optional((*source_)->stored_state()));
        continue;
      }
      EXPECT_EQ(problem((*source_)->ack()), "");
      for (const testing::TakenRecord& record : in_flight.front().records) {
        std::string& text = topics[record.topic].emplace_back(
            fmt::format("{} {} {}", record.key.value_or("-"), record.payload.value_or("-"), record.origin_timestamp_us));
        for (const auto& [name, value] : record.headers) text += fmt::format(" {}={}", name, value);
        if (text.find(R"("op":"t")") != std::string::npos) truncates.insert(text);
        if (truncates.size() == 2) return topics;
      }
      in_flight.pop_front();
    }
    throw std::runtime_error("the backlog did not end");
  }

  Topics replay(Faults faults) {
    close();
    db_("SELECT pg_drop_replication_slot('s'); SELECT pg_copy_logical_replication_slot('saved', 's')");
    open(start_);
    return read(faults);
  }

  Client db_ = fresh_database("CREATE TABLE a (id int PRIMARY KEY, v text); CREATE TABLE b (v text, id int PRIMARY KEY)");
  std::mt19937_64 random_{seed()};
  std::optional<testing::SourceOf<CdcSource>> source_;
  std::optional<std::string> start_;
  std::uint32_t blocks_ = 0;
};

TEST_P(ChangeBlocks, GiveTheSameRecordsDespiteNacksAndRestarts) {
  open(std::nullopt);
  start_ = (*source_)->poll().state;
  ASSERT_TRUE(start_);
  db_("SELECT pg_copy_logical_replication_slot('s', 'saved')");
  db_(R"(DO $$ BEGIN FOR n IN 1..600 LOOP
      INSERT INTO a VALUES (n, E'"\t' || n); INSERT INTO b VALUES (NULL, n); UPDATE b SET v = n WHERE id = n;
      DELETE FROM a WHERE id = n - 3;
      IF n % 7 = 0 THEN COMMIT; END IF; END LOOP; TRUNCATE a, b; END $$)");
  const Topics expected = replay(Faults::kNone);
  ASSERT_EQ(blocks_, 0U);
  EXPECT_TRUE(replay(Faults::kNacks) == expected);
  // The test host expands every block, so a poll can take only some topics of a group. A restart then repeats their events.
  Topics restarted = replay(Faults::kRestarts);
  for (auto& [topic, records] : restarted) {
    std::set<std::string> seen;
    std::erase_if(records, [&](const std::string& record) { return !seen.insert(record).second; });
  }
  EXPECT_TRUE(restarted == expected);
  EXPECT_GT(blocks_, 0U);
}

INSTANTIATE_TEST_SUITE_P(WholeTransactions, ChangeBlocks, ::testing::Bool());

}  // namespace
}  // namespace sluice::postgres
