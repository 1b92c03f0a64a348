// SPDX-License-Identifier: Apache-2.0
// Which dead letters still wait. docs/internals/partition-format.md describes the stored states.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// The state of this source in the dead-letter partition lists a source's retried dead letters.
inline constexpr const char* kRetriedSource = "sluice__retried";

// A set of offsets in one incarnation of a dead-letter topic.
class RetriedOffsets {
 public:
  // The state of another incarnation is an empty set.
  [[nodiscard]] static RetriedOffsets decode(const std::optional<client::SourceState>& state, Incarnation incarnation);
  [[nodiscard]] ByteVector encode(Incarnation incarnation) const;

  // Adds [from, to).
  void add(Offset from, Offset to);
  void add(const RetriedOffsets& other);
  [[nodiscard]] bool contains(Offset offset) const { return next_missing(offset) != offset; }
  // Returns the first offset at or after `from` that is not in the set.
  [[nodiscard]] Offset next_missing(Offset from) const;
  // Counts the partition's records that are not in the set.
  [[nodiscard]] std::uint64_t count_missing(const client::PartitionInfo& partition) const;

 private:
  std::map<Offset, Offset> ranges_;  // from -> to; they do not touch
};

struct RetryProgress {
  std::set<Offset> replaced{};
  RetriedOffsets retried{};

  // The dead letters that no longer wait.
  [[nodiscard]] RetriedOffsets settled() const;
};

// `letters` is the dead-letter topic of the connector, which is a source or a sink. Blocks.
[[nodiscard]] Result<RetryProgress> read_retry_progress(const store::Store& store, const std::string& connector,
                                                        const client::TopicInfo& letters);
// On the Kafka back end, a count of over 1,000 is an upper bound. Blocks.
[[nodiscard]] Result<std::uint64_t> count_waiting_dead_letters(const store::Store& store, const client::PartitionInfo& partition,
                                                               const RetryProgress& progress);

}  // namespace sluice::pipeline
