// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/disk/budget_rules.hpp"

#include <algorithm>
#include <functional>

#include "runtime/config/jobs/topic_defaults.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::uint64_t kHeadroomBytesMax = 1ULL << 30;
constexpr std::uint64_t kWaitingJobBytesMin = 1ULL << 20;

}  // namespace

std::uint64_t VolumeSpace::headroom() const {
  return std::min(total / 4, kHeadroomBytesMax);
}

std::uint64_t VolumeSpace::ample_bytes() const {
  return free - std::min(free, headroom() + (headroom() / 4));
}

std::uint64_t VolumeSpace::usable_bytes() const {
  return free - std::min(free, headroom() / 4);
}

bool exceeds_budget(const VolumeSpace& space, std::uint64_t held, std::uint64_t held_by_all, bool is_waiting) {
  if (!space.is_short() || held < kWaitingJobBytesMin || held_by_all < space.headroom() / 4) return false;
  // A waiting source resumes well below the limit, because it may have to reconnect.
  if (is_waiting) return held > space.usable_bytes() / 4 * 3;
  return space.free < space.headroom() && held > space.usable_bytes();
}

std::uint64_t free_on_majority(std::vector<std::uint64_t> free_bytes) {
  std::ranges::sort(free_bytes, std::greater());
  return free_bytes[free_bytes.size() / 2];
}

bool may_free_early(const client::TopicInfo& topic, bool is_of_job) {
  const client::RetentionOptions& retention = topic.options.retention;
  if (topic.name.stream == client::kKafkaStream || topic.name.stream == kDeadLetterStream) return false;
  if (topic.options.cleanup != client::Cleanup::kDelete || !retention.wait_for_consumers) return false;
  // A job that was created through the API is stored as connectors, whose topics have these limits.
  if (!is_of_job) return retention.bytes == config::kJobRetentionBytes && retention.age == config::kJobRetentionAge;
  return retention.bytes ? *retention.bytes <= config::kJobRetentionBytes : retention.age <= config::kJobRetentionAge;
}

}  // namespace sluice::pipeline
