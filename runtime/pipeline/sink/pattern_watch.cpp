// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/pattern_watch.hpp"

#include <algorithm>
#include <utility>

#include "runtime/config/kafka_topics.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kTopicListingInterval{2};
// A restart claims every partition again. While topics keep arriving, a session therefore lasts longer the more topics there are.
constexpr std::chrono::milliseconds kSessionTimePerTopic{50};
constexpr std::chrono::seconds kPostponedRestartMax{30};

}  // namespace

Result<void> PatternWatch::start() {
  SLUICE_TRY(matched_, list());
  listed_count_ = matched_.size();
  started_at_ = session_.now();
  next_listing_ = started_at_ + kTopicListingInterval;
  const auto& streams = session_.config().streams;
  session_.board().update([&](ConnectorStatus& status, StateTracker&, Instant) {
    status.conditions.clear();
    if (!matched_.empty() || !std::ranges::all_of(streams, is_pattern)) return;
    for (const config::StreamConfig& stream : streams) {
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
  next_listing_ = session_.now() + kTopicListingInterval;
  if (!current || *current == matched_) return false;
  const bool is_growing = current->size() > std::exchange(listed_count_, current->size());
  const Instant least = std::min<Instant>(kSessionTimePerTopic * static_cast<std::int64_t>(current->size()), kPostponedRestartMax);
  if (is_growing && now - started_at_ < least) return false;
  session_.log().info("topic_pattern now matches {} topics; restarting", current->size());
  return true;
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
