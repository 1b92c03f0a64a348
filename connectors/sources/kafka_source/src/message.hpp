// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <librdkafka/rdkafka.h>

#include "positions.hpp"

namespace sluice::kafka {

// Holds the keys and values of consecutive messages, to save an allocation for each. It never grows beyond its capacity.
using Block = std::shared_ptr<std::string>;

// A copy of a Kafka record. It outlives the consumer, so it can be emitted again after a reconnect.
struct Message {
  // Copies the key and value into `current`, which it replaces when full.
  // Throws ConnectorError if the headers cannot be decoded.
  Message(const rd_kafka_message_t& from, Position& in, bool metadata_headers, Block& current);
  // A placeholder that moves the position past offsets without records, such as transaction markers.
  Message(Position& in, std::int64_t next_offset) : position(&in), offset(next_offset - 1), is_record(false) {}
  [[nodiscard]] std::size_t bytes() const;

  Position* position;
  std::int64_t offset;
  bool is_record = true;
  std::int64_t timestamp_us = 0;
  Block block;
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
  std::vector<std::pair<std::string, std::string>> headers;
};

}  // namespace sluice::kafka
