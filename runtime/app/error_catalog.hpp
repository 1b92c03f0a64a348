// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "core/base/error_codes.hpp"

namespace sluice::app {

template <ErrorEnum E>
void append_codes(std::vector<const ErrorInfo*>& out) {
  for (std::size_t code = 0; code < count_codes<E>(); ++code) out.push_back(&error_info(static_cast<E>(code)));
}

// Every error code of every library of the daemon, sorted by name. Plugins declare their own.
[[nodiscard]] std::span<const ErrorInfo* const> error_catalog();
[[nodiscard]] const ErrorInfo* find_error(std::string_view name);
// The known name nearest to a mistyped one, or "" if none is close.
[[nodiscard]] std::string_view nearest_error(std::string_view name, std::span<const std::string_view> known);

}  // namespace sluice::app
