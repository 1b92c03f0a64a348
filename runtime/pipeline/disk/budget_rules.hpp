// SPDX-License-Identifier: Apache-2.0
// The thresholds of the disk budget, and the topics that it may shorten. Pure. See docs/adr/0140-one-disk-budget.md.
#pragma once

#include <cstdint>
#include <vector>

#include "core/client/topic.hpp"
#include "runtime/config/connector_config.hpp"

namespace sluice::pipeline {

struct VolumeSpace {
  std::uint64_t free = 0;
  std::uint64_t total = 0;  // 0 if the file system does not report its size; it is then never short

  // The space that jobs leave free for each other.
  [[nodiscard]] std::uint64_t headroom() const;
  // The bytes that can be written before the volume is short.
  [[nodiscard]] std::uint64_t ample_bytes() const;
  // Whether delivered records are freed. That begins a little before a job can be paused.
  [[nodiscard]] bool is_short() const { return total != 0 && ample_bytes() == 0; }
  // The bytes to free, so that the volume is not short again at once.
  [[nodiscard]] std::uint64_t missing_bytes() const;
  // The bytes that can be written before the log may reject records.
  [[nodiscard]] std::uint64_t usable_bytes() const;
};

// Whether a job that holds `held` bytes must wait. No job may hold more than it leaves usable, so each stalled job leaves space for the
// rest. The smallest jobs do not wait while they hold little together, because something else has then filled the volume.
[[nodiscard]] bool exceeds_budget(const VolumeSpace& space, std::uint64_t held, const std::vector<std::uint64_t>& held_by_each,
                                  bool is_waiting);

// The free space that a majority of a cluster's members has. `free_bytes` has a value for each member, and is not empty.
[[nodiscard]] std::uint64_t free_on_majority(std::vector<std::uint64_t> free_bytes);

// What a topic's options ask for its delivered records.
enum class History : std::uint8_t {
  kDisposable,  // no more than a job keeps by default; they are freed as soon as space is short
  kLimited,     // more, up to a limit; the oldest are freed instead of pausing their job
  kKept,        // the topic is compacted, has no size limit, or belongs to clients; they are never freed
};
// `streams` are those of the topic's source. A limit that they have and the topic lacks was lifted by the operator.
[[nodiscard]] History history_of(const client::TopicInfo& topic, const std::vector<config::StreamConfig>& streams, bool is_of_job);

}  // namespace sluice::pipeline
