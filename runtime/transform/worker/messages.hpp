// SPDX-License-Identifier: Apache-2.0
// What all steps that run in a worker process exchange with it over a socket.
//
// A message is a sequence of lines and ends with a NUL byte. A request holds one or more records. Its reply covers at least the first.
// For each record, the reply has the lines of its outputs and then an empty line. If the record failed, its only line is a mark
// followed by the message.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace sluice::transform {

inline constexpr char kWorkerErrorMark = '!';
inline constexpr char kWorkerRetryMark = '?';                 // the record is not at fault
inline constexpr std::size_t kWorkerMessageBytes = 1U << 20;  // a message takes no more records once it is this large

inline std::string_view take_line(std::string_view& message) {
  const std::string_view line = message.substr(0, message.find('\n'));
  message.remove_prefix(std::min(line.size() + 1, message.size()));
  return line;
}

}  // namespace sluice::transform
