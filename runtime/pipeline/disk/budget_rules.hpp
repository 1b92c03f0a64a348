// SPDX-License-Identifier: Apache-2.0
// The thresholds of the disk budget, and the topics that it may shorten. Pure. See docs/adr/0140-one-disk-budget.md.
#pragma once

#include <cstdint>
#include <vector>

#include "core/client/topic.hpp"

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
  // The bytes that can be written before the log may reject records.
  [[nodiscard]] std::uint64_t usable_bytes() const;
};

// Whether a job that holds `held` bytes must wait. No job may hold more than it leaves usable, so each stalled job leaves space for the
// rest. No job waits if all jobs together hold little, because something else has then filled the volume.
[[nodiscard]] bool exceeds_budget(const VolumeSpace& space, std::uint64_t held, std::uint64_t held_by_all, bool is_waiting);

// The free space that a majority of a cluster's members has. `free_bytes` has a value for each member, and is not empty.
[[nodiscard]] std::uint64_t free_on_majority(std::vector<std::uint64_t> free_bytes);

// Whether the topic keeps delivered records only as a convenience. Its options must not ask for more history than a job keeps by default.
[[nodiscard]] bool may_free_early(const client::TopicInfo& topic, bool is_of_job);

}  // namespace sluice::pipeline
