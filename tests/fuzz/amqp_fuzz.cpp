// SPDX-License-Identifier: Apache-2.0
// The frames and message properties of AMQP 0-9-1.
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include "connectors/lib/amqp/properties.hpp"

namespace {

using namespace sluice;

// Returns the bodies that arrive before the first error.
std::vector<std::string> read_bodies(std::string_view input, std::size_t step) {
  std::vector<std::string> bodies;
  amqp::CommandReader reader;
  amqp::Decoder decoder;
  try {
    for (std::size_t at = 0; at < input.size(); at += step) {
      reader.append(input.substr(at, step));
      while (const auto command = reader.next()) {
        bodies.push_back(command->body);
        (void)decoder.arguments<char>(*command);
      }
    }
  } catch (const ConnectorError&) {
    bodies.emplace_back("error");
  }
  return bodies;
}

QueueMessage read_message(std::string_view properties) {
  QueueMessage message;
  amqp::Decoder decoder;
  amqp::read_properties(properties, decoder, message);
  return message;
}

void relay(const QueueMessage& message) {
  std::vector<Header> headers;
  headers.reserve(message.headers.size());
  for (const auto& [name, value] : message.headers) headers.emplace_back(name, value);
  amqp::PropertyWriter writer;
  try {
    (void)read_message(writer.encode(headers, {.time_us = message.timestamp_us}, amqp::kFrameBytesMax));
  } catch (const RecordError&) {
    return;
  }
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  if (read_bodies(input, size) != read_bodies(input, 3)) std::abort();
  relay(read_message(input));

  std::string frames;
  amqp_basic_deliver_t deliver{};
  amqp::append_method(AMQP_BASIC_DELIVER_METHOD, &deliver, frames);
  amqp::append_content({}, input, 16, frames);
  if (read_bodies(frames, 5) != std::vector{input}) std::abort();
  return 0;
}
