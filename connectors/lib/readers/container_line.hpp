// SPDX-License-Identifier: Apache-2.0
// One line of a container log, as CRI runtimes and Docker's json-file driver write it.
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

namespace sluice::readers {

inline constexpr std::size_t kStdout = 0;
inline constexpr std::size_t kStderr = 1;

// The line is prefix + body + suffix.
struct ContainerLine {
  std::string_view prefix = {};
  std::string_view body = {};  // for Docker, still escaped, and with the line end of a complete message
  std::string_view suffix = {};
  std::string_view time = {};
  std::size_t stream = kStdout;
  bool partial = false;
  bool docker = false;
};

[[nodiscard]] std::optional<ContainerLine> parse_container_line(std::string_view line);

}  // namespace sluice::readers
