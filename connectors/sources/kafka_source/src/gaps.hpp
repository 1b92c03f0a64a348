// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <set>

#include <sluice/context.hpp>

#include "message.hpp"
#include "positions.hpp"
#include "source_settings.hpp"

namespace sluice::kafka {

// Holds and reports the partitions in which Kafka deleted or replaced unread records, and skips a gap once the settings allow it. [worker]
class Gaps {
 public:
  Gaps(const SourceSettings& settings, Positions& positions, const Context& context);

  // Applies acknowledge_gaps_before to the loaded state, and reports the other gaps.
  void open();
  void hold(Position& position);
  // Warns that the topic may have been recreated.
  void doubt(Position& position);
  // Updates the size of a held partition's gap from the first offset that Kafka has.
  void measure(Position& position, std::int64_t log_start);
  // Sets a condition for each gap.
  void report();

  // A gap can be skipped only while none of its partition's records is in `unacked`.
  [[nodiscard]] bool can_skip(const std::deque<Message>& unacked) const;
  // Moves these partitions to the start of their logs.
  void skip(const std::deque<Message>& unacked);

 private:
  const SourceSettings& settings_;
  Positions& positions_;
  const Context& context_;
  Counter skipped_records_;
  Gauge held_partitions_;
  std::set<Position*> skippable_;
  std::int64_t acknowledged_us_ = 0;
};

}  // namespace sluice::kafka
