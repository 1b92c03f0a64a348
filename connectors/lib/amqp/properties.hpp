// SPDX-License-Identifier: Apache-2.0
// Converts between a message's properties and a record's headers and time.
//
// A property becomes the header amqp.NAME. An application's header keeps its name, and a value that is not a string or bytes becomes JSON.
// The header amqp.typed_headers holds all values but strings once more, as an AMQP table in Base64, so that a relay keeps their types.
#pragma once

#include <string>
#include <string_view>

#include <sluice/queue/source.hpp>

#include "connectors/lib/amqp/frames.hpp"

namespace sluice::amqp {

// The headers that describe a delivery. They are no part of the message.
inline constexpr std::string_view kExchangeHeader = "amqp.exchange";
inline constexpr std::string_view kRoutingKeyHeader = "amqp.routing_key";
inline constexpr std::string_view kRedeliveredHeader = "amqp.redelivered";

// Sets the message's headers and time. If the properties cannot be read, it sets its problem and keeps them in the header amqp.properties.
void read_properties(std::string_view encoded, Decoder& decoder, QueueMessage& message);

// One thread at a time.
class PropertyWriter {
 public:
  // What a message gets unless its headers say otherwise.
  struct Defaults {
    std::string_view message_id{};
    std::string_view content_type{};
    std::int64_t time_us = 0;
  };

  // Returns the properties of a persistent message, valid until the next call. Throws RecordError if they do not fit a frame.
  [[nodiscard]] std::string_view encode(std::span<const Header> headers, const Defaults& defaults, std::size_t frame_max);

 private:
  Decoder decoder_;
  std::string buffer_;
};

}  // namespace sluice::amqp
