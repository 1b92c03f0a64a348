// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "runtime/base/text.hpp"

namespace sluice {

// `text` as one terminal-safe line: control characters are escaped, and more than 16 KiB is cut.
[[nodiscard]] inline std::string printable(std::string_view text) {
  return clean_text(text, 16U << 10);
}

}  // namespace sluice
