// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <librdkafka/rdkafka.h>

#include "positions.hpp"

namespace sluice::kafka {

// A copy of a Kafka record. It outlives the consumer, so it can be emitted again after a reconnect.
struct Message {
  // Throws ConnectorError if the headers cannot be decoded.
  Message(const rd_kafka_message_t& from, Position& in, bool metadata_headers);
  // A placeholder that moves the position past offsets without records, such as transaction markers.
  Message(Position& in, std::int64_t next_offset) : position(&in), offset(next_offset - 1), is_record(false) {}
  [[nodiscard]] std::size_t bytes() const;

  Position* position;
  std::int64_t offset;
  bool is_record = true;
  std::int64_t timestamp_us = 0;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<std::pair<std::string, std::string>> headers;
};

}  // namespace sluice::kafka
