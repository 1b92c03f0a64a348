// SPDX-License-Identifier: Apache-2.0
// Finds values in damaged JSON by its quotes, brackets and separators alone. Results are views of the input, without surrounding space.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

namespace sluice::http_source {

struct ArrayOutline {
  std::string_view text;  // with its brackets
  std::vector<std::string_view> elements;
};

// The array at a dotted path, or the whole document if the path is empty. Returns nothing if there is no such array or it is not closed.
[[nodiscard]] std::optional<ArrayOutline> outline_array(std::string_view json, std::string_view path);

// True if the text ends before the bracket that closes its first one.
[[nodiscard]] bool is_unclosed(std::string_view json);

}  // namespace sluice::http_source
