// SPDX-License-Identifier: Apache-2.0
// What a jq step and its sluice-jq process exchange over a socket.
//
// A message is a sequence of lines and ends with a NUL byte. The first request is one line of JSON:
// {"program", "metadata", "timeout_ms", "memory_bytes"}. Its reply is empty, or the compile error.
// A later request has one line of JSON per record, each after a line of metadata if that was announced.
// The reply covers at least the first record. For each, it has one line of JSON per output and then an empty line.
// If the record failed, its only output line is kJqErrorMark followed by the message.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace sluice::transform {

inline constexpr char kJqErrorMark = '!';
inline constexpr std::size_t kJqMessageBytes = 1U << 20;     // a message takes no more records once it is this large
inline constexpr std::size_t kJqOutputBytesMax = 32U << 20;  // per record
inline constexpr int kJqExitTimeout = 10;
inline constexpr int kJqExitMemory = 11;

inline std::string_view take_line(std::string_view& message) {
  const std::string_view line = message.substr(0, message.find('\n'));
  message.remove_prefix(std::min(line.size() + 1, message.size()));
  return line;
}

}  // namespace sluice::transform
