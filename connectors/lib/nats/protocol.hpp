// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace sluice::nats {

inline constexpr std::size_t kSubjectBytesMax = 2048;  // a server disconnects on a control line above 4096 bytes

// One operation sent by a server. The views point into the parsed input.
struct Frame {
  enum class Kind : std::uint8_t { kMessage, kInfo, kPing, kPong, kOk, kError };

  Kind kind = Kind::kMessage;
  std::size_t size = 0;  // bytes of input
  std::string_view subject{};
  std::string_view reply{};
  std::string_view headers{};
  std::string_view body{};  // the payload, or the argument of INFO or -ERR

  // The status after the version in the headers, such as "404 No Messages". Empty if there is none.
  [[nodiscard]] std::string_view status() const;
};

// Parses the first frame, or returns nothing if it is incomplete. Throws ConnectorError for invalid input.
[[nodiscard]] std::optional<Frame> parse_frame(std::string_view input);

// Publishers write header blocks and servers do not check them, so any input is accepted. A line without a colon has an empty value.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> parse_headers(std::string_view block);

// The metadata in the reply subject of a JetStream message.
struct Delivery {
  std::uint64_t sequence = 0;
  std::int64_t timestamp_us = 0;
};
[[nodiscard]] std::optional<Delivery> parse_delivery(std::string_view reply);

[[nodiscard]] std::optional<std::uint64_t> parse_number(std::string_view digits);
// Only a whole token is a wildcard, so `orders*` is a plain name.
[[nodiscard]] bool is_subject(std::string_view text, bool allow_wildcards = false);

}  // namespace sluice::nats
