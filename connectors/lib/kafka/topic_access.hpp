// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/kafka/client.hpp"

namespace sluice::kafka {

// Returns the existing topics on which the broker does not allow `operation`. The result is empty if the broker does not say in time, or
// if librdkafka is older than 2.3 and cannot ask. [worker]
[[nodiscard]] std::vector<std::string> find_forbidden_topics(Client& client, const std::set<std::string>& topics,
                                                             rd_kafka_AclOperation_t operation, const Context& context);

// Returns a positive 31-bit digest of each topic's ID. It is stored, so its definition must not change. A topic is missing if the broker
// does not say in time or has no topic IDs, or if librdkafka is older than 2.3. [worker]
[[nodiscard]] std::map<std::string, std::int64_t> find_topic_ids(Client& client, const std::set<std::string>& topics,
                                                                 const Context& context);

}  // namespace sluice::kafka
