// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/pattern_watch.hpp"

#include <algorithm>

#include "runtime/pipeline/topic_set.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kTopicListingInterval{2};

}  // namespace

Result<void> PatternWatch::start() {
  SLUICE_TRY(matched_, list());
  next_listing_ = session_.now() + kTopicListingInterval;
  const auto& streams = session_.config().streams;
  session_.board().update([&](ConnectorStatus& status, StateTracker&, Instant) {
    status.conditions.clear();
    if (!matched_.empty() || !std::ranges::all_of(streams, is_pattern)) return;
    for (const config::StreamConfig& stream : streams) {
      const std::string pattern = client::to_string(stream.name);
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
  session_.log().info("topic_pattern now matches {} topics; restarting", current->size());
  return true;
}

Result<std::vector<Incarnation>> PatternWatch::list() const {
  SLUICE_TRY(const auto topics, matched_topics(session_.store().topics, session_.config()));
  std::vector<Incarnation> incarnations(topics.size());
  std::ranges::transform(topics, incarnations.begin(), &client::TopicInfo::incarnation);
  return incarnations;
}

}  // namespace sluice::pipeline
