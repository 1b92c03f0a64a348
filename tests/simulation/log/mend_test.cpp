// SPDX-License-Identifier: Apache-2.0
// Damage in a sealed segment is overwritten, and a crash meets each step of it.
#include "core/log/repair/mend.hpp"

#include <algorithm>

#include <gtest/gtest.h>

#include "core/log/format/frontier.hpp"
#include "tests/simulation/log/log_world.hpp"
#include "tests/simulation/storage/aftermath.hpp"

namespace sluice::sim {
namespace {

const std::string kSegment = "/data/partition/00000000000000000001.log";

class EveryStepOfAMending : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(world_.open().has_value());
    while (world_.log().sealed_segments().size() < 2) {
      world_.append(300, true);
      world_.run();
    }
    world_.log().read_ops(Op(1), world_.log().sealed_segments().front().last_op, 1U << 20, [this](auto found) { entries_ = *found; });
    world_.run();
    ASSERT_GE(entries_.size(), 5U);
    world_.die();
    sound_ = *machine().buffered(kSegment);
    const auto slots = log::read_slots(Bytes(sound_).first(log::kSegmentPageBytes), Op(1));
    segment_ = {kSegment, *log::decode_segment_page(sound_), slots->newest->durable.head, sound_.size()};
  }
  SimStorage& machine() { return world_.machine(); }
  [[nodiscard]] log::ScrubStep scrub() {
    return *log::scrub_segment(machine().process(), segment_, {.segment = Op(1), .position = 0, .before = {}}, sound_.size());
  }

  LogWorld world_{kExt4};
  std::vector<entry::SharedEntry> entries_;  // of the segment
  ByteVector sound_;
  log::SealedSegment segment_;
};

// Whatever a power loss leaves of the write, it is damage where damage was, or the same bytes.
TEST_F(EveryStepOfAMending, HarmsNothingThatWasSoundAndIsDoneAgain) {
  const std::size_t from = log::kSegmentPageBytes + entries_[0].header().stored_bytes();
  const std::size_t to = from + entries_[1].header().stored_bytes() + entries_[2].header().stored_bytes();
  for (std::size_t at = from; at < to; at += 100) machine().flip_bit(kSegment, at);
  const FileTree damaged = machine().snapshot();
  const log::ScrubPlace place = scrub().next;
  ASSERT_EQ(place.position, from);
  const std::vector copies{entries_[1], entries_[2]};
  int crashes = 0;
  bool whole = false;
  for (std::uint64_t operation = 1; !whole; ++operation) {
    for (const FaultPoint point : kPoints) {
      for (const Aftermath& aftermath : power_losses(10)) {
        machine().restore(damaged);
        machine().plan().restart();
        machine().plan().add(Fault::crash(operation, point));
        const auto mended = log::mend_damage(machine().process(), segment_, place, copies);
        whole = mended.value_or(false);
        crashes += whole ? 0 : 1;
        aftermath.happen(machine());
        machine().plan().restart();
        const ByteVector after = *machine().buffered(kSegment);
        if (whole) ASSERT_EQ(after, sound_) << aftermath.name;
        ASSERT_TRUE(std::equal(after.begin(), after.begin() + static_cast<std::ptrdiff_t>(from), sound_.begin())) << aftermath.name;
        ASSERT_TRUE(
            std::equal(after.begin() + static_cast<std::ptrdiff_t>(to), after.end(), sound_.begin() + static_cast<std::ptrdiff_t>(to)))
            << aftermath.name;
        if (const log::ScrubStep step = scrub(); step.damage) {
          ASSERT_TRUE(log::mend_damage(machine().process(), segment_, place, copies).value_or(false));
        }
        ASSERT_EQ(*machine().buffered(kSegment), sound_) << aftermath.name << " after operation " << operation;
      }
    }
  }
  EXPECT_GT(crashes, 100);
}

}  // namespace
}  // namespace sluice::sim
