// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>

#include <gmock/gmock.h>

#include "core/base/random.hpp"
#include "tests/simulation/node/compacted_hosts.hpp"
#include "tests/simulation/storage/extent.hpp"

namespace sluice::sim {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

std::vector<std::uint64_t> compaction_seeds() {
  if (const char* const wanted = std::getenv("SLUICE_SEED")) return {std::stoull(wanted)};
  std::vector<std::uint64_t> seeds(runs_in_full() ? 40 : 3);
  std::ranges::generate(seeds, [seed = 0U]() mutable { return ++seed; });
  return seeds;
}

class CompactionUnderFaults : public CompactedHosts, public ::testing::WithParamInterface<std::uint64_t> {
 protected:
  void write_random_batch() {
    std::vector<Written> batch(1 + random_.below(6));
    for (Written& record : batch) {
      if (random_.below(200) != 0) record.key = std::string(random_.below(30), 'k');
      if (random_.below(8) != 0) record.value = fmt::format("{:x}{}", random_.next(), std::string(random_.below(100), 'v'));
    }
    write(std::move(batch));
  }

  // Follows the log on changing replicas, and starts over at its end.
  void read_on() {
    const auto at = static_cast<std::uint8_t>(random_.below(kReplicas));
    if (!is_up(at)) return;
    const auto result = read(at, position_, 1 + narrow<std::uint32_t>(random_.below(20)));
    if (!result) {
      EXPECT_THAT(result.error().code(), testing::AnyOf("node.replica_behind", "log.stopped")) << result.error().to_string();
      return;
    }
    EXPECT_EQ(is_up(at) ? host(at).inspect()->first_offset : Offset(0), Offset(0));
    position_ = result->next == Offset(history_.size()) || random_.below(10) == 0 ? Offset(0) : result->next;
  }

  // One replica is down or recovering at a time.
  void inject_fault() {
    for (std::uint8_t at = 0; at < kReplicas; ++at) {
      if (!is_up(at)) return start(at);
      const vsr::Replica& replica = host(at).group().replica();
      if (replica.status() != vsr::Status::kNormal || replica.doubtful()) return;
    }
    const std::uint8_t at = random_.below(2) == 0 ? primary() : static_cast<std::uint8_t>(random_.below(kReplicas));
    interrupted_ += host(at).inspect()->compaction->progress ? 1 : 0;
    kill(at);
    if (random_.below(3) == 0) machine(at).power_loss(PowerLoss::kRandom, random_.next());
    if (random_.below(4) == 0) replace_disk(at);
  }

  SeededRandom random_{GetParam()};
  Offset position_;
  int interrupted_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Seed, CompactionUnderFaults, ::testing::ValuesIn(compaction_seeds()), ::testing::PrintToStringParamName());

TEST_P(CompactionUnderFaults, KeepsTheLastValueOfEachKeyInASmallLog) {
  start_all();
  for (int step = 0; step < 500 && !HasFailure(); ++step) {
    write_random_batch();
    read_on();
    if (random_.below(view().compaction->progress ? 15 : 40) == 0) inject_fault();
    EXPECT_LT(view().size_bytes, 400'000U);
  }
  for (std::uint8_t at = 0; at < kReplicas; ++at) {
    if (!is_up(at)) start(at);
  }
  settle();
  for (std::uint8_t at = 0; at < kReplicas; ++at) {
    ASSERT_TRUE(run_until([&] { return *host(at).inspect()->state == *view().state; }));
    EXPECT_EQ(offsets(at), survivors());
    EXPECT_TRUE(run_until([&] { return host(at).inspect()->size_bytes < 25'000U; })) << host(at).inspect()->size_bytes;
  }
  EXPECT_EQ(prefix().removed, history_.size() - survivors().size());
  EXPECT_THAT(warnings_, IsEmpty());
  EXPECT_GT(interrupted_, 0);
  fmt::print("seed {}: {} passes, {} interrupted, {} state transfers\n", GetParam(), prefix().passes, interrupted_, transfers_);
}

TEST_F(CompactedHosts, LetAReplacedReplicaCatchUpUnderLoad) {
  start_all();
  overwrite(100);
  const auto backup = static_cast<std::uint8_t>((primary() + 1) % kReplicas);
  kill(backup);
  replace_disk(backup);
  start(backup);
  overwrite(400);
  EXPECT_EQ(transfers_, 1);
  EXPECT_GT(host(backup).inspect()->state->next_offset(), Offset(490));
  EXPECT_LT(view().size_bytes, 40'000U);
}

TEST_F(CompactedHosts, CompactWhileAReplicaIsDown) {
  start_all();
  kill(static_cast<std::uint8_t>((primary() + 1) % kReplicas));
  overwrite(10);
  settle();
  EXPECT_EQ(offsets(primary()), survivors());
}

TEST_F(CompactedHosts, RecognizeARetryOfARemovedBatch) {
  start_all();
  write({{"a", {}}});
  put("last");
  settle();
  ASSERT_THAT(offsets(primary()), ElementsAre(1));
  entry::BatchBuilder builder;
  RecordView record;
  record.key = as_bytes("a");
  record.origin_timestamp = history_[0].origin;
  ASSERT_TRUE(sim::add_as_block(builder, record).has_value());
  entry::EntryDraft draft = *std::move(builder).finish();
  draft.set_request(ClientId{7, 7}, RequestNumber(1));
  EXPECT_EQ(await<node::Proposed>([&](auto done) { host(primary()).append({draft}, std::move(done)); }).value().base_offset, Offset(0));
}

TEST_F(CompactedHosts, CompactAQuietTopicAndThenRest) {
  start_all();
  write({{"a", "1"}, {"", "empty key"}, {{}, "no key"}, {{}, {}}, {"a", ""}, {"", "again"}, {{}, "no key"}});
  settle();
  EXPECT_THAT(offsets(primary()), ElementsAre(2, 3, 4, 5, 6));
  const Op last = view().state->last_op();
  run(Ms(5000));
  EXPECT_EQ(view().state->last_op(), last);
}

TEST_F(CompactedHosts, ServeEveryOffsetAndCountTheRecordsAfterIt) {
  start_all();
  for (int i = 0; i < 150; ++i) put(fmt::format("key {}", i % 3 == 0 ? i : -1));
  write({{"last", {}}});
  settle();
  ASSERT_GT(prefix().blocks.size(), 1U);
  const auto left = survivors();
  for (std::uint64_t from = 0; from < history_.size(); ++from) {
    const auto result = read(primary(), Offset(from), 1);
    ASSERT_TRUE(result.has_value());
    EXPECT_GT(result->next, Offset(from));
    EXPECT_EQ(result->compacted_records, left.end() - std::ranges::lower_bound(left, from));
  }
}

TEST_F(CompactedHosts, FindTheFirstSurvivorAtOrAfterATime) {
  start_all();
  for (int i = 0; i < 150; ++i) put(fmt::format("key {}", i % 3 == 0 ? i : -1));
  settle();
  put("new");
  const auto left = offsets(primary());
  const auto find = [&](TimestampUs at) { return await<Offset>([&](auto done) { host(primary()).offset_for_time(at, std::move(done)); }); };
  TimestampUs before;
  for (const std::uint64_t offset : left) {
    const TimestampUs at = timestamps_.at(Offset(offset));
    EXPECT_EQ(find(at).value(), Offset(offset));
    EXPECT_EQ(find(before + 1).value(), Offset(offset));
    before = at;
  }
  EXPECT_EQ(find(before + 1).value(), Offset(history_.size()));
}

// A reader may have seen the value just before the first pass.
TEST_F(CompactedHosts, CountATombstonesAgeFromItsFirstPass) {
  topic_.cleanup = metadata::Cleanup::kDelete;
  start_all();
  write({{"a", "1"}, {"a", {}}});
  run(Ms(3000));
  topic_.cleanup = metadata::Cleanup::kCompact;
  configure();
  overwrite(60);
  ASSERT_GT(prefix().passes, 1U);
  EXPECT_THAT(offsets(primary()), testing::AllOf(Not(Contains(0)), Contains(1)));
  settle();
  EXPECT_THAT(offsets(primary()), Not(Contains(1)));
}

TEST_F(CompactedHosts, KeepATombstoneUntilEverySinkHasCommittedIt) {
  start_all();
  propose(partition::BeginAssignment{"sink", Offset(0)});
  write({{"a", "1"}, {"a", {}}, {"b", "1"}});
  commit(Offset(1));
  run(Ms(5000));
  EXPECT_THAT(offsets(primary()), ElementsAre(1, 2));
  commit(Offset(2));
  settle();
  EXPECT_THAT(offsets(primary()), ElementsAre(2));
}

TEST_F(CompactedHosts, KeepTheLastTombstoneAndRestUntilARecordFollowsIt) {
  start_all();
  write({{"a", "1"}, {"a", {}}, {"b", "1"}, {"b", {}}});
  settle();
  const Op last = view().state->last_op();
  run(Ms(5000));
  EXPECT_EQ(view().state->last_op(), last);
  EXPECT_THAT(offsets(primary()), ElementsAre(3));
  put("c");
  settle();
  EXPECT_THAT(offsets(primary()), ElementsAre(4));
}

TEST_F(CompactedHosts, RemoveNothingThatAnAwaitedConsumerHasNotCommitted) {
  topic_.retention.wait_for_consumers = true;
  start_all();
  propose(partition::BeginAssignment{"sink", Offset(0)});
  overwrite(100);
  commit(Offset(40));
  run(Ms(3000));
  EXPECT_EQ(offsets(primary()).size(), 5U + 60U);
  for (int round = 0; round < 100; ++round) {
    overwrite(4);
    commit(Offset(history_.size() - 3));
  }
  EXPECT_LT(view().size_bytes, 50'000U) << "the consumer is always slightly behind";
}

TEST_F(CompactedHosts, IgnoreRetentionUnlessTheTopicAlsoDeletes) {
  topic_.retention = {.bytes = 10'000, .hard_bytes = 10'000, .age = Ms(60'000)};
  topic_.compression = entry::Codec::kNone;
  start_all();
  for (int i = 0; i < 80; ++i) put(fmt::format("key {}", i));
  settle();
  EXPECT_EQ(offsets(primary()).size(), 80U);
  topic_.retention = {.bytes = view().state->prefix().bytes_from(Offset(0)) - 5000};
  topic_.cleanup = metadata::Cleanup::kCompactAndDelete;
  configure();
  run(Ms(500));
  const auto left = offsets(primary());
  EXPECT_THAT(left.size(), testing::AllOf(testing::Gt(0U), testing::Lt(80U)));
  EXPECT_EQ(left.size(), 80 - view().first_offset.value());
  EXPECT_EQ(read(primary(), Offset(0)).error().code(), "node.out_of_range");
}

TEST_F(CompactedHosts, KeepLiveKeysBelowTheSizeLimitWhenAFailoverAbandonsAPass) {
  topic_.compression = entry::Codec::kNone;
  start_all();
  for (int i = 0; i < 80; ++i) put(fmt::format("key {}", i));
  settle();
  topic_.retention = {.bytes = prefix().bytes_from(Offset(0)) + 1000};
  topic_.cleanup = metadata::Cleanup::kCompactAndDelete;
  configure();
  while (view().compaction->progress.value_or(0) <= 0.5) overwrite(1);
  kill(primary());
  overwrite(5);
  settle();
  EXPECT_EQ(offsets(primary()), survivors());
}

TEST_F(CompactedHosts, ExpireAnOldKeyAmongKeysThatAreOverwritten) {
  topic_.cleanup = metadata::Cleanup::kCompactAndDelete;
  topic_.retention.age = Ms(4000);
  start_all();
  put("old");
  for (int tenth = 0; tenth < 65; ++tenth) {
    put("busy");
    run(Ms(100));
    if (tenth == 30) {
      EXPECT_THAT(offsets(primary()), Contains(0));
    }
  }
  EXPECT_THAT(offsets(primary()), testing::AllOf(Not(Contains(0)), Contains(history_.size() - 1)));
}

TEST_F(CompactedHosts, LeaveNoRecordOnDiskAfterAPurgeDuringAPass) {
  start_all();
  for (int i = 0; i < 100 || view().compaction->progress.value_or(0) <= 0.5; ++i) put(fmt::format("key {}", i));
  ASSERT_TRUE(await<node::PartitionView>([&](auto done) { host(primary()).purge(std::move(done)); }).has_value());
  run(Ms(3000));
  for (std::uint8_t at = 0; at < kReplicas; ++at) {
    EXPECT_EQ(host(at).inspect()->first_offset, Offset(history_.size()));
    EXPECT_LT(host(at).inspect()->size_bytes, log::kSegmentPageBytes + 300);
  }
  overwrite(10);
  settle();
  EXPECT_EQ(offsets(primary()).size(), 5U);
}

TEST_F(CompactedHosts, RepairACorruptBlockFromAPeer) {
  topic_.compression = entry::Codec::kNone;
  start_all();
  for (int i = 0; i < 150; ++i) put(fmt::format("key {}", i));
  settle();
  const std::uint8_t at = primary();
  kill(at);
  start(at);  // empties its cache
  run(Ms(1000));
  const auto segments = host(at).group().log().sealed_segments();
  ASSERT_GT(segments.size(), 2U);
  machine(at).flip_bit("/data/groups/1-1/" + log::segment_name(segments[1].first_op), log::kSegmentPageBytes + 500);
  (void)host(at).scrub(Ms(0), [](const Result<std::uint64_t>&) {});
  Offset from;
  EXPECT_TRUE(run_until([&] {
    if (const auto result = read(at, from)) from = result->next;
    return from == Offset(history_.size());
  }));
}

TEST_F(CompactedHosts, ReportALackOfSpaceAndResumeWhenThereIsSome) {
  topic_.cleanup = metadata::Cleanup::kDelete;
  topic_.compression = entry::Codec::kNone;
  start_all();
  for (int i = 0; i < 200; ++i) put(fmt::format("key {}", i % 100));
  room_.on_reserve(true);
  (void)room_.observe({.free = 20'000, .total = 640'000});
  topic_.cleanup = metadata::Cleanup::kCompact;
  configure();
  const std::uint64_t size = view().size_bytes;
  ASSERT_TRUE(run_until([&] { return view().compaction->failures == 2; }));
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("free disk space")));
  EXPECT_LT(view().size_bytes, size + 3 * log::kSegmentPageBytes) << "no block was written";
  (void)room_.observe({.free = 39'000, .total = 640'000});
  ASSERT_TRUE(room_.refuses_messages());
  settle();
  EXPECT_FALSE(view().compaction->error);
  EXPECT_EQ(offsets(primary()), survivors());
}

TEST_F(CompactedHosts, StopWhenTheTopicIsNoLongerCompacted) {
  start_all();
  while (prefix().passes == 0 || view().compaction->progress.value_or(1) > 0.5) overwrite(1);
  const std::uint64_t passes = prefix().passes;
  topic_.cleanup = metadata::Cleanup::kDelete;
  configure();
  overwrite(100);
  run(Ms(3000));
  EXPECT_EQ(prefix().passes, passes);
  EXPECT_GT(offsets(primary()).size(), 100U);
}

}  // namespace
}  // namespace sluice::sim
