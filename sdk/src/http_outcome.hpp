// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace sluice::detail {

// The start of a response body, for an error message. An HTML page is reduced to its title, or else to its first line of text.
[[nodiscard]] std::string body_excerpt(std::string_view body, std::size_t bytes_max);

}  // namespace sluice::detail
