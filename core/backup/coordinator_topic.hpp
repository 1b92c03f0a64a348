// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "core/metadata/topic.hpp"

namespace sluice::backup {

// The topic of the Kafka coordinator. It decides transactions, so a cluster backup cuts it between the positions and the records.
[[nodiscard]] inline metadata::TopicName coordinator_topic() {
  return {std::string(metadata::kInternalStream), "kafka-groups"};
}

}  // namespace sluice::backup
