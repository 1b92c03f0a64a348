// SPDX-License-Identifier: Apache-2.0
// Reads the subscriptions and assignments that Kafka consumers exchange. Rebalancing also works if they are unreadable.
#pragma once

#include "runtime/modules/kafka_api/groups/state/group_types.hpp"

namespace sluice::kafka_api {

inline constexpr std::string_view kConsumerProtocolType = "consumer";

// The topics in the metadata of all of the member's protocols. Returns nothing for another protocol type or malformed metadata.
[[nodiscard]] std::optional<std::set<client::TopicName>> subscribed_topics(std::string_view protocol_type, const GroupMember& member);
// Empty for another protocol type or a malformed assignment.
[[nodiscard]] std::set<OffsetKey> assigned_partitions(std::string_view protocol_type, const GroupMember& member);

}  // namespace sluice::kafka_api
