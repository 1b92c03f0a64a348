// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/pattern_watch.hpp"

#include <algorithm>
#include <utility>

#include "runtime/config/kafka_topics.hpp"
#include "runtime/pipeline/pacer.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kTopicListingInterval{2};
constexpr std::chrono::milliseconds kPromptListingInterval{10};
constexpr std::chrono::milliseconds kPromptListingTimePerTopic{2};
// A restart claims every partition again. While topics keep arriving, a session therefore lasts longer the more topics there are.
constexpr std::chrono::milliseconds kSessionTimePerTopic{50};
constexpr std::chrono::seconds kPostponedRestartMax{30};

}  // namespace

Result<void> PatternWatch::start() {
  SLUICE_TRY(matched_, list());
  listed_count_ = matched_.size();
  started_at_ = session_.now();
  next_listing_ = next_listing_after(started_at_);
  const auto& streams = session_.config().streams;
  session_.board().update([&](ConnectorStatus& status, StateTracker&, Instant) {
    status.conditions.clear();
    if (!matched_.empty() || !std::ranges::all_of(streams, is_pattern)) return;
    for (const config::StreamConfig& stream : streams) {
      // A job's sink that takes every topic of its source is only waiting for the first one.
      if (!session_.config().loaded.job.empty() && (stream.name.topic == "*" || stream.name.topic == "*.*")) continue;
      const std::string pattern = stream.name.stream == config::kRegexStream ? stream.name.topic : client::to_string(stream.name);
      status.conditions.push_back({"pipeline.no_matching_topic", pattern, plugin::Severity::kWarning, pattern + " matches no topic",
                                   "The sink starts when a matching topic is created. `sluice topic list` shows the topics.",
                                   session_.context().clock->wall()});
    }
  });
  return {};
}

bool PatternWatch::changed(Instant now) {
  if (now < next_listing_) return false;
  const auto current = list();
  next_listing_ = next_listing_after(session_.now());
  if (!current || *current == matched_) return false;
  if (current->size() > std::exchange(listed_count_, current->size())) burst_ends_at_ = now + kTopicListingInterval;
  const Instant least = std::min<Instant>(kSessionTimePerTopic * static_cast<std::int64_t>(current->size()), kPostponedRestartMax);
  const std::atomic<bool>* const input_has_ended = session_.context().input_has_ended;
  const bool is_urgent = is_prompt() && (matched_.empty() || (input_has_ended != nullptr && *input_has_ended));
  if (!is_urgent && now < burst_ends_at_ && now - started_at_ < least) return false;
  session_.log().info("topic_pattern now matches {} topics; restarting", current->size());
  return true;
}

// On the Kafka back end, each listing is a request to a broker.
bool PatternWatch::is_prompt() const {
  return session_.context().is_one_off && !session_.context().partitions;
}

Instant PatternWatch::interval() const {
  if (!is_prompt()) return kTopicListingInterval;
  return std::min<Instant>(kPromptListingInterval + (kPromptListingTimePerTopic * static_cast<std::int64_t>(listed_count_)),
                           kTopicListingInterval);
}

// The quiet sinks of job files wake together. A listing that was due just after their wake-up would wait for the next one.
Instant PatternWatch::next_listing_after(Instant now) const {
  return is_prompt() || session_.config().loaded.job_data_dir.empty() ? now + interval() : next_shared_wake(now, interval());
}

Result<std::vector<Incarnation>> PatternWatch::list() const {
  if (std::ranges::none_of(session_.config().streams, is_pattern)) return {};
  SLUICE_TRY(const auto topics, session_.store().topics.topic_incarnations());
  std::vector<Incarnation> incarnations;
  for (const auto& [name, incarnation] : topics) {
    if (is_read_by_pattern(session_.config(), name)) incarnations.push_back(incarnation);
  }
  return incarnations;
}

}  // namespace sluice::pipeline
