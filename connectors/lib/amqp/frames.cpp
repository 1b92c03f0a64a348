// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/amqp/frames.hpp"

#include <array>
#include <utility>

#include <sluice/outcome.hpp>

namespace sluice::amqp {
namespace {

constexpr std::size_t kFrameHeaderBytes = 7;
// RabbitMQ sends a message's properties in one frame, even if that exceeds the agreed size.
constexpr std::uint64_t kReceivedFrameBytesMax = 16 << 20;
constexpr std::uint64_t kBodyBytesMax = 512 << 20;  // RabbitMQ's largest max_message_size
constexpr std::size_t kNestedValuesMax = 1000;

[[noreturn]] void fail_protocol() {
  throw ConnectorError("amqp.failed", "the server's response is not valid AMQP 0-9-1",
                       {.hint = "check that the address names the AMQP port, and whether that port expects TLS"});
}

std::uint64_t read_number(std::string_view big_endian) {
  std::uint64_t value = 0;
  for (const char byte : big_endian) value = (value << 8) | static_cast<unsigned char>(byte);
  return value;
}

void append_number(std::uint64_t value, int bytes, std::string& out) {
  while (bytes-- > 0) out += static_cast<char>(value >> (8 * bytes));
}

void append_frame(int type, int channel, std::string_view prefix, std::string_view rest, std::string& out) {
  append_number(type, 1, out);
  append_number(channel, 2, out);
  append_number(prefix.size() + rest.size(), 4, out);
  out.append(prefix).append(rest) += static_cast<char>(AMQP_FRAME_END);
}

// librabbitmq recurses without a limit. Each nested table or array starts with its type and its size, so the count of such patterns
// bounds the depth.
bool is_shallow(std::string_view encoded) {
  std::size_t count = 0;
  for (std::size_t at = 0; at + 5 <= encoded.size(); ++at) {
    if (encoded[at] != AMQP_FIELD_KIND_TABLE && encoded[at] != AMQP_FIELD_KIND_ARRAY) continue;
    const std::uint64_t size = read_number(encoded.substr(at + 1, 4));
    if (size > 0 && size <= encoded.size()) ++count;
  }
  return count <= kNestedValuesMax;
}

}  // namespace

void CommandReader::append(std::string_view bytes) {
  input_.erase(0, std::exchange(parsed_, 0)).append(bytes);
}

std::optional<Command> CommandReader::next() {
  while (buffered() >= kFrameHeaderBytes) {
    const std::string_view frame = std::string_view(input_).substr(parsed_);
    const std::uint64_t size = read_number(frame.substr(3, 4));
    if (size > kReceivedFrameBytesMax || read_number(frame.substr(1, 2)) > 1) fail_protocol();
    if (frame.size() < size + kFrameOverhead) break;
    if (read_number(frame.substr(kFrameHeaderBytes + size, 1)) != AMQP_FRAME_END) fail_protocol();
    parsed_ += size + kFrameOverhead;
    if (auto command = take_frame(frame[0], frame.substr(kFrameHeaderBytes, size))) return command;
  }
  return std::nullopt;
}

std::optional<Command> CommandReader::take_frame(int type, std::string_view payload) {
  if (type == AMQP_FRAME_HEARTBEAT) return std::nullopt;
  if (type == AMQP_FRAME_METHOD && payload.size() >= 4) {
    Command command{static_cast<amqp_method_number_t>(read_number(payload.substr(0, 4))), std::string(payload.substr(4))};
    if (!amqp_method_has_content(command.id)) return command;
    if (unfinished_) fail_protocol();
    unfinished_ = std::move(command);
    return std::nullopt;
  }
  if (type == AMQP_FRAME_HEADER && unfinished_ && !body_bytes_ && payload.size() >= kContentHeaderOverhead) {
    body_bytes_ = read_number(payload.substr(4, 8));
    unfinished_->properties = payload.substr(kContentHeaderOverhead);
  } else if (type == AMQP_FRAME_BODY && body_bytes_) {
    unfinished_->body += payload;
  } else {
    fail_protocol();
  }
  if (*body_bytes_ > kBodyBytesMax || unfinished_->body.size() > *body_bytes_) fail_protocol();
  if (unfinished_->body.size() < *body_bytes_) return std::nullopt;
  body_bytes_.reset();
  return std::exchange(unfinished_, std::nullopt);
}

const void* Decoder::decode_method(const Command& command) {
  recycle_amqp_pool(&pool_);
  void* decoded = nullptr;
  if (!is_shallow(command.arguments) || amqp_decode_method(command.id, &pool_, bytes_of(command.arguments), &decoded) < 0) fail_protocol();
  return decoded;
}

std::optional<amqp_basic_properties_t> Decoder::properties(std::string_view encoded) {
  recycle_amqp_pool(&pool_);
  void* decoded = nullptr;
  if (!is_shallow(encoded) || amqp_decode_properties(AMQP_BASIC_CLASS, &pool_, bytes_of(encoded), &decoded) < 0) return std::nullopt;
  return *static_cast<const amqp_basic_properties_t*>(decoded);
}

std::optional<amqp_table_t> Decoder::table(std::string_view encoded) {
  recycle_amqp_pool(&pool_);
  amqp_table_t table{};
  std::size_t offset = 0;
  if (!is_shallow(encoded) || amqp_decode_table(bytes_of(encoded), &pool_, &table, &offset) < 0) return std::nullopt;
  return table;
}

void append_method(amqp_method_number_t id, void* arguments, std::string& out) {
  std::array<char, AMQP_FRAME_MIN_SIZE - kFrameOverhead - 4> buffer;
  const int size = amqp_encode_method(id, arguments, {buffer.size(), buffer.data()});
  if (size < 0) throw ConnectorError("amqp.failed", std::string("a setting is too long for ") + amqp_method_name(id));
  std::string prefix;
  append_number(id, 4, prefix);
  append_frame(AMQP_FRAME_METHOD, id >> 16 == AMQP_CONNECTION_CLASS ? 0 : 1, prefix, {buffer.data(), static_cast<std::size_t>(size)}, out);
}

void append_content(std::string_view properties, std::string_view body, std::size_t frame_max, std::string& out) {
  std::string prefix;
  append_number(AMQP_BASIC_CLASS, 2, prefix);
  append_number(0, 2, prefix);
  append_number(body.size(), 8, prefix);
  append_frame(AMQP_FRAME_HEADER, 1, prefix, properties, out);
  const std::size_t step = frame_max - kFrameOverhead;
  for (std::size_t at = 0; at < body.size(); at += step) append_frame(AMQP_FRAME_BODY, 1, {}, body.substr(at, step), out);
}

void append_heartbeat(std::string& out) {
  append_frame(AMQP_FRAME_HEARTBEAT, 0, {}, {}, out);
}

}  // namespace sluice::amqp
