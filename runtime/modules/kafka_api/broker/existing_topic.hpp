// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/broker/broker.hpp"

namespace sluice::kafka_api {

// find_topic for the requests in which Kafka does not validate names: an invalid name is just an unknown topic.
[[nodiscard]] inline Outcome<const Topic*> find_existing_topic(const TopicSet& topics, const Caller& caller, http::Role role,
                                                               std::string_view name) {
  auto topic = find_topic(topics, caller, role, name);
  if (!topic && topic.error().code == ErrorCode::kInvalidTopic) topic.error().code = ErrorCode::kUnknownTopicOrPartition;
  return topic;
}

}  // namespace sluice::kafka_api
