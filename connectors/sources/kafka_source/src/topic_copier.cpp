// SPDX-License-Identifier: Apache-2.0
#include "topic_copier.hpp"

#include <chrono>

namespace sluice::kafka {
namespace {

constexpr std::chrono::milliseconds kPreparationPerPoll{300};

}  // namespace

void TopicCopier::note(const Position& position) {
  Topic& topic = topics_[position.topic];
  const auto needed = static_cast<std::uint32_t>(position.partition) + 1;
  if (needed <= topic.partitions) return;
  topic.routed_name = position.sluice_topic;
  topic.partitions = needed;
  pending_.insert(position.topic);
}

void TopicCopier::prepare_some(Consumer& consumer) {
  const auto deadline = std::chrono::steady_clock::now() + kPreparationPerPoll;
  while (!pending_.empty() && std::chrono::steady_clock::now() < deadline) {
    const std::string& name = *pending_.begin();
    Topic& topic = topics_.at(name);
    TopicDescription description{.topic = topic.routed_name, .kafka_name = name, .partitions = topic.partitions};
    consumer.read_configs(description);
    topic.copy = prepare_topic_copy(context_, description);
    if (topic.copy.difference.empty()) {
      context_.clear_condition("kafka.copy_differs", name);
    } else {
      context_.set_condition({.code = "kafka.copy_differs",
                              .subject = name,
                              .text = "the copy of Kafka topic " + name + " differs: " + topic.copy.difference,
                              .hint = "to move the topic's clients to Sluice, use `sluice import kafka`"});
    }
    pending_.erase(pending_.begin());
  }
}

std::optional<std::int32_t> TopicCopier::partition_for(const Position& position) const {
  const auto found = topics_.find(position.topic);
  if (found == topics_.end() || pending_.contains(position.topic)) return std::nullopt;
  const TopicCopy& copy = found->second.copy;
  const auto partitions = static_cast<std::int32_t>(copy.partitions);
  if (position.partition >= partitions && copy.awaits_restart) return std::nullopt;
  return position.partition % partitions;
}

}  // namespace sluice::kafka
