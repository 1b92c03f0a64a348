// SPDX-License-Identifier: Apache-2.0
// Turns change events into records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "position.hpp"

namespace sluice::mongodb_source {

struct OutputRecord {
  std::string topic{};  // empty for the topic of the [[streams]] entry
  std::string key{};
  std::optional<std::string> payload{};
  bool is_heartbeat = false;
  std::int64_t time_us = 0;  // of the change; 0 if the event does not have it
};

// The envelopes `change` and `document`, as MongoDB's Kafka connector writes them.
[[nodiscard]] std::vector<OutputRecord> change_records(const Settings& settings, const BsonValue& event);
[[nodiscard]] OutputRecord token_heartbeat(const Settings& settings, const Position& position);

// The envelope `debezium`. The event belongs to the position's first copy, if it has one.
[[nodiscard]] std::vector<OutputRecord> debezium_records(const Settings& settings, const BsonValue& event, const Position& position,
                                                         bool ends_copy, std::int64_t now_ms);

// Throws ConfigError if the pipeline has removed the event's field.
[[nodiscard]] BsonValue required_field(const BsonValue& event, const char* name);

}  // namespace sluice::mongodb_source
