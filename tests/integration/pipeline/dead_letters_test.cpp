// SPDX-License-Identifier: Apache-2.0
// Who may write dead letters. What is in them: sink_test.cpp, source_test.cpp.
#include <fcntl.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include <fmt/format.h>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "tests/integration/pipeline/pipeline_fixture.hpp"

namespace sluice::pipeline {
namespace {

using DeadLetters = PipelineTest;

WriteAnswer poison_of_every_ten(const sluice_batch& batch) {
  return refuse_every_tenth(batch, 5);
}

// Whoever has replaced it delivers the record, or buries it.
TEST_F(DeadLetters, AConnectorThatWasReplacedBuriesNothing) {
  produce(0, 10);
  backend_.on_write = poison_of_every_ten;
  start({sink()});
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(10); }));
  const auto letters = topic(dead_letter_topic("out")).partitions.front().ref;
  ASSERT_TRUE(client_->begin_source(letters, "out"));
  produce(10, 20);
  ASSERT_TRUE(eventually([&] { return state() == State::kError; }));
  EXPECT_EQ(status().last_error->code, "partition.fenced");
  EXPECT_EQ(payloads(dead_letter_topic("out")).size(), 1U);
  EXPECT_LE(client_->position(topic().partitions[0].ref, "out")->value().committed_next, Offset(15));

  ASSERT_TRUE(supervisor_->restart("out"));
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(20); })) << "it is the newest one again";
  EXPECT_EQ(payloads(dead_letter_topic("out")).size(), 2U);
  EXPECT_EQ(restart({sink()}).abandoned.size(), 0U);
  produce(20, 30);
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(30); }));
  EXPECT_EQ(payloads(dead_letter_topic("out")).size(), 3U);
  expect_audit();
}

TEST_F(DeadLetters, ARestartBuriesAgainWhereverTheConnectorLearnedThatItWasReplaced) {
  produce(0, 10);
  backend_.on_write = poison_of_every_ten;
  start({sink()});
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(10); }));
  ASSERT_TRUE(client_->begin_source(topic(dead_letter_topic("out")).partitions.front().ref, "out"));
  ASSERT_TRUE(client_->begin_assignment(topic().partitions[0].ref, "out", Offset(0)));
  produce(10, 12);
  ASSERT_TRUE(eventually([&] { return state() == State::kError; })) << "no record of these becomes a dead letter";
  ASSERT_TRUE(supervisor_->restart("out"));
  produce(12, 20);
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(20); })) << status().last_error.value_or(Problem{}).text;
  EXPECT_EQ(payloads(dead_letter_topic("out")).size(), 2U);
  expect_audit();
}

TEST_F(DeadLetters, APartitionThatCannotBeOpenedYetStopsOnlyDeadLetters) {
  produce(0, 10);
  backend_.on_write = poison_of_every_ten;
  start({sink()});
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(10); }));
  (void)stop();
  produce(10, 20);
  const client::TopicInfo letters = topic(dead_letter_topic("out"));
  close_core();
  const auto segment =
      directory_ / "groups" / fmt::format("{}-{}", letters.partitions[0].ref.group, letters.incarnation) / "00000000000000000001.log";
  const std::filesystem::path aside = directory_.string() + ".aside";
  std::filesystem::rename(segment, aside);
  std::filesystem::create_directory(segment);
  open_core();
  ASSERT_TRUE(topic(dead_letter_topic("out")).partitions[0].refused);
  start({sink()});
  ASSERT_TRUE(eventually([&] { return !status().partitions.empty() && partition().committed_next == Offset(15); }));
  ASSERT_TRUE(eventually([&] { return status().last_error.has_value(); }));
  EXPECT_EQ(status().last_error->code, "node.partition_unavailable");
  // At once: an attempt in between would find the segment missing.
  ASSERT_EQ(::renameat2(AT_FDCWD, aside.c_str(), AT_FDCWD, segment.c_str(), RENAME_EXCHANGE), 0);
  ASSERT_TRUE(eventually([&] { return partition().committed_next == Offset(20); })) << status().last_error.value_or(Problem{}).text;
  EXPECT_EQ(payloads(dead_letter_topic("out")).size(), 2U);
  std::filesystem::remove_all(aside);
  expect_audit();
}

TEST_F(DeadLetters, SeveralWorkersBuryInOneTenure) {
  for (std::uint32_t p = 0; p < 4; ++p) produce(0, 200, p, 4);
  backend_.on_write = poison_of_every_ten;
  backend_.sink_capabilities |= SLUICE_CAPABILITY_PARALLEL;
  auto config = sink(4);
  config.workers = 3;
  config.batching.records_max = 20;
  start({config});
  ASSERT_TRUE(eventually([&] {
    const auto partitions = status().partitions;
    return partitions.size() == 4 && std::ranges::all_of(partitions, [](const auto& p) { return p.committed_next == Offset(200); });
  }));
  EXPECT_EQ(status().retries, 0U) << status().last_error.value_or(Problem{}).text;
  EXPECT_EQ(payloads(dead_letter_topic("out")).size(), 80U);
  expect_audit();
}

TEST_F(DeadLetters, ASourceThatWasReplacedBuriesNothing) {
  auto config = source();
  config.record_bytes_max = 1000;
  start({config});
  ASSERT_TRUE(eventually([&] { return status("in").state == State::kRunning; }));
  ASSERT_TRUE(client_->begin_source(topic(dead_letter_topic("in")).partitions[0].ref, "in"));
  backend_.offer({"a", std::string(5000, 'x')});
  ASSERT_TRUE(eventually([&] { return status("in").state == State::kError; }));
  EXPECT_EQ(status("in").last_error->code, "partition.fenced");
  EXPECT_TRUE(payloads(dead_letter_topic("in")).empty());
  EXPECT_TRUE(payloads().empty()) << "the source hands them out again, to whoever replaced it";
}

}  // namespace
}  // namespace sluice::pipeline
