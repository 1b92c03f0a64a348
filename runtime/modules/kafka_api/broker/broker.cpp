// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/broker/broker.hpp"

#include <fmt/format.h>

#include "core/node/errc.hpp"
#include "core/partition/errc.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::kafka_api {

Endpoint Broker::address_of(std::uint8_t member, const Caller& caller) {
  const Endpoint& given = caller.port->advertised.at(member);
  return {given.host.empty() ? caller.local.host : given.host, given.port == 0 ? caller.local.port : given.port};
}

Outcome<const Topic*> find_topic(const TopicSet& topics, const Caller& caller, http::Role role, std::string_view name) {
  const Topic* topic = topics.find(name);
  const Outcome<client::TopicName> stored = topic != nullptr ? topic->stored.name : to_sluice_name(name);
  if (!stored) return std::unexpected(stored.error());
  if (!caller.may(role, stored->stream)) {
    return refuse(ErrorCode::kTopicAuthorizationFailed,
                  fmt::format("this needs an API key with the role {} for the stream `{}`{}", to_string(role), stored->stream,
                              caller.key.name.empty() ? ", or that `anonymous_role` on the listener" : ""));
  }
  if (topic == nullptr) return refuse(ErrorCode::kUnknownTopicOrPartition, fmt::format("the topic `{}` does not exist", name));
  return topic;
}

Outcome<LedPartition> find_led_partition(const Broker& broker, const Outcome<const Topic*>& topic, std::int32_t index, std::int32_t epoch) {
  if (!topic) return std::unexpected(topic.error());
  const auto ref = (*topic)->partition(index);
  if (!ref) return refuse(ErrorCode::kUnknownTopicOrPartition, fmt::format("the topic has no partition {}", index));
  const auto leader = broker.log.leadership(*ref);
  if (!leader) return std::unexpected(to_refusal(leader.error()));
  if (!leader->is_local) return refuse(ErrorCode::kNotLeaderOrFollower);
  const std::int32_t current = leader_epoch(leader->view);
  if (epoch >= 0 && epoch != current) return refuse(epoch < current ? ErrorCode::kFencedLeaderEpoch : ErrorCode::kUnknownLeaderEpoch);
  return LedPartition{*topic, *ref, leader->view};
}

Refusal to_refusal(const Error& error) {
  const auto with = [&](ErrorCode code) { return Refusal{code, error.message()}; };
  using Log = client::Errc;
  if (error.is(node::Errc::kNotPrimary) || error.is(node::Errc::kNoQuorum) || error.is(node::Errc::kReplicaBehind))
    return with(ErrorCode::kNotLeaderOrFollower);
  // The write may have been stored.
  if (error.is(node::Errc::kUndecided) || error.is(Errc::kTimeout) || error.is(Log::kStopped)) return with(ErrorCode::kRequestTimedOut);
  if (error.is(Log::kPartitionNotFound) || error.is(Log::kTopicNotFound)) return with(ErrorCode::kUnknownTopicOrPartition);
  if (error.is(Log::kOutOfRange)) return with(ErrorCode::kOffsetOutOfRange);
  if (error.is(Log::kOutOfSequence)) return with(ErrorCode::kOutOfOrderSequenceNumber);
  if (error.is(Log::kDuplicateNoResult)) return with(ErrorCode::kDuplicateSequenceNumber);
  if (error.is(Log::kFenced)) return with(ErrorCode::kInvalidProducerEpoch);
  if (error.is(partition::Errc::kTransactionState)) return with(ErrorCode::kInvalidTxnState);
  if (error.is(Log::kBusy)) return with(ErrorCode::kNotEnoughReplicas);
  // Fetch responses have no message, so the operator needs the log.
  logging::Logger().warn("a Kafka request failed: {}", error.to_string());
  return with(ErrorCode::kKafkaStorageError);
}

}  // namespace sluice::kafka_api
