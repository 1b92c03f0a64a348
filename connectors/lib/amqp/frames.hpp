// SPDX-License-Identifier: Apache-2.0
// The frames of AMQP 0-9-1. librabbitmq encodes and decodes their contents.
#pragma once

#include <amqp.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::amqp {

inline constexpr std::size_t kShortStringMax = 255;
inline constexpr std::size_t kFrameBytesMax = 128 << 10;
inline constexpr std::size_t kFrameOverhead = 8;
inline constexpr std::size_t kContentHeaderOverhead = 12;

// librabbitmq has no const bytes. It writes only to the output buffer of an encoder.
[[nodiscard]] inline amqp_bytes_t bytes_of(std::string_view text) {
  return {text.size(), const_cast<char*>(text.data())};
}
[[nodiscard]] inline std::string_view text_of(amqp_bytes_t bytes) {
  return {static_cast<const char*>(bytes.bytes), bytes.len};
}

// A method with its content, if it has any. The fields stay encoded.
struct Command {
  amqp_method_number_t id = 0;
  std::string arguments{};
  std::string properties{};
  std::string body{};
};

// Assembles the commands of a connection with one channel, and skips heartbeats.
class CommandReader {
 public:
  void append(std::string_view bytes);
  // Returns nothing until a command is complete. Throws ConnectorError for invalid input.
  [[nodiscard]] std::optional<Command> next();
  [[nodiscard]] std::size_t buffered() const { return input_.size() - parsed_; }

 private:
  [[nodiscard]] std::optional<Command> take_frame(int type, std::string_view payload);

  std::string input_;
  std::size_t parsed_ = 0;
  std::optional<Command> unfinished_;        // waits for its content
  std::optional<std::uint64_t> body_bytes_;  // known after the content header
};

// A result points into the encoded bytes, and is valid until the next call.
class Decoder {
 public:
  Decoder() { init_amqp_pool(&pool_, 4096); }
  Decoder(const Decoder&) = delete;
  Decoder& operator=(const Decoder&) = delete;
  ~Decoder() { empty_amqp_pool(&pool_); }

  // Method is the structure of command.id. Throws ConnectorError.
  template <typename Method>
  [[nodiscard]] const Method& arguments(const Command& command) {
    return *static_cast<const Method*>(decode_method(command));
  }
  // Both return nothing if the bytes are invalid or nested too deeply.
  [[nodiscard]] std::optional<amqp_basic_properties_t> properties(std::string_view encoded);
  [[nodiscard]] std::optional<amqp_table_t> table(std::string_view encoded);

 private:
  [[nodiscard]] const void* decode_method(const Command& command);

  amqp_pool_t pool_{};
};

// These append frames. All methods but those of the connection go to channel 1. `arguments` is the structure of `id`.
void append_method(amqp_method_number_t id, void* arguments, std::string& out);
void append_content(std::string_view properties, std::string_view body, std::size_t frame_max, std::string& out);
void append_heartbeat(std::string& out);

}  // namespace sluice::amqp
