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

// A routed topic is created with the options of its stream.
client::RetentionOptions defined_retention(const client::TopicName& topic, const std::vector<config::StreamConfig>& streams) {
  auto found = std::ranges::find(streams, topic, &config::StreamConfig::name);
  if (found == streams.end())
    found = std::ranges::find_if(streams, [&](const config::StreamConfig& stream) { return stream.name.stream == topic.stream; });
  return found == streams.end() ? client::RetentionOptions() : found->topic.retention;
}

}  // namespace

std::uint64_t VolumeSpace::headroom() const {
  return std::min(total / 4, kHeadroomBytesMax);
}

std::uint64_t VolumeSpace::ample_bytes() const {
  return free - std::min(free, headroom() + (headroom() / 4));
}

std::uint64_t VolumeSpace::missing_bytes() const {
  const std::uint64_t wanted = headroom() + (headroom() / 2);
  return wanted - std::min(wanted, free);
}

std::uint64_t VolumeSpace::usable_bytes() const {
  return free - std::min(free, headroom() / 4);
}

bool exceeds_budget(const VolumeSpace& space, std::uint64_t held, const std::vector<std::uint64_t>& held_by_each, bool is_waiting) {
  std::uint64_t with_smaller_jobs = 0;
  for (const std::uint64_t bytes : held_by_each) with_smaller_jobs += bytes <= held ? bytes : 0;
  if (!space.is_short() || held < kWaitingJobBytesMin || with_smaller_jobs < space.headroom() / 4) return false;
  // A waiting source resumes well below the limit, because it may have to reconnect.
  if (is_waiting) return held > space.usable_bytes() / 4 * 3;
  return space.free < space.headroom() && held > space.usable_bytes();
}

std::uint64_t free_on_majority(std::vector<std::uint64_t> free_bytes) {
  std::ranges::sort(free_bytes, std::greater());
  return free_bytes[free_bytes.size() / 2];
}

History history_of(const client::TopicInfo& topic, const std::vector<config::StreamConfig>& streams, bool is_of_job) {
  if (topic.name.stream == client::kKafkaStream || topic.name.stream == kDeadLetterStream) return History::kKept;
  if (topic.options.cleanup != client::Cleanup::kDelete) return History::kKept;
  const client::RetentionOptions& retention = topic.options.retention;
  const client::RetentionOptions defined = defined_retention(topic.name, streams);
  const bool is_age_lifted = defined.age && !retention.age;
  if (!retention.bytes && (defined.bytes || is_age_lifted || !retention.hard_bytes)) return History::kKept;
  if (is_age_lifted || !retention.wait_for_consumers) return History::kLimited;
  // A job that was created through the API is stored as connectors, whose topics have these limits.
  const bool has_defaults = retention.bytes == config::kJobRetentionBytes && retention.age == config::kJobRetentionAge;
  const bool asks_for_little =
      retention.bytes ? *retention.bytes <= config::kJobRetentionBytes : retention.age && *retention.age <= config::kJobRetentionAge;
  return has_defaults || (is_of_job && asks_for_little) ? History::kDisposable : History::kLimited;
}

}  // namespace sluice::pipeline
