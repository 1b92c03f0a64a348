// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/placement/sink_share.hpp"

#include <chrono>
#include <string>
#include <utility>

#include "runtime/pipeline/topic_set.hpp"

namespace sluice::placement::kafka {

SinkShare::Status SinkShare::update(const config::ConnectorConfig& sink) {
  using namespace std::chrono_literals;
  if (store::kafka::Steady::now() >= next_listing_) {
    subscribed_ = subscribe(sink);
    next_listing_ = store::kafka::Steady::now() + (subscribed_ ? 2000ms : 200ms);
  }
  const auto membership = group_ ? group_->poll() : store::kafka::ConsumerGroup::Membership{};
  Status status{.joining = has_topics_ && !membership.assigned, .problem = membership.problem};
  if (!subscribed_ && !subscribed_.error().is(client::Errc::kTopicNotFound)) status.problem = subscribed_.error();
  if (!membership.assigned) return status;
  for (const auto& partition : *membership.assigned) {
    if (const auto route = backend_.topics().route(partition)) status.partitions.insert(route->ref);
  }
  return status;
}

void SinkShare::confirm() {
  if (group_) group_->release();
}

Result<void> SinkShare::subscribe(const config::ConnectorConfig& sink) {
  if (!group_) {
    SLUICE_TRY(group_, backend_.offsets().join(sink.key));
  }
  // The sink creates its named topics. Subscribing earlier would wait for the next metadata refresh.
  for (const config::StreamConfig& stream : sink.streams) {
    if (!pipeline::is_pattern(stream)) SLUICE_CHECK(backend_.topics().describe_topic(stream.name));
  }
  SLUICE_TRY(const auto names, pipeline::sink_topics(backend_.topics(), sink));
  std::set<std::string> topics;
  for (const client::TopicName& name : names) {
    SLUICE_TRY(std::string topic, backend_.topics().kafka_name(name));
    topics.insert(std::move(topic));
  }
  has_topics_ = !topics.empty();
  return group_->subscribe(topics);
}

}  // namespace sluice::placement::kafka
