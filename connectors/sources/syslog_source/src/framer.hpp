// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::syslog_source {

struct Message {
  std::string text{};
  bool truncated = false;
  bool too_long = false;  // the size limit has truncated it

  friend bool operator==(const Message&, const Message&) = default;
};

// Splits a byte stream into messages (RFC 6587). A frame that starts with a length and a priority is octet-counted; any other ends at
// LF or NUL. Messages lose a leading BOM and trailing CR, LF and NUL bytes, and empty ones are skipped. Buffers at most one message.
class Framer {
 public:
  explicit Framer(std::size_t max_message_bytes) : max_bytes_(max_message_bytes) {}

  void feed(std::string_view bytes, std::vector<Message>& out);
  // Emits what is left at the end of the stream. `clean` is false if the connection broke.
  void finish(bool clean, std::vector<Message>& out);
  // A datagram is one message, even if it has several lines.
  void datagram(std::string_view bytes, std::vector<Message>& out);

 private:
  enum class State : std::uint8_t { kLength, kAfterLength, kCounted, kDelimited };

  // Consumes the bytes that belong to the current state, and returns their number.
  [[nodiscard]] std::size_t step(std::string_view bytes, std::vector<Message>& out);
  void keep(std::string_view bytes);
  void emit(std::vector<Message>& out);

  std::size_t max_bytes_;
  State state_ = State::kLength;
  std::size_t remaining_ = 0;
  Message message_;
};

}  // namespace sluice::syslog_source
