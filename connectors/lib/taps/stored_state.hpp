// SPDX-License-Identifier: Apache-2.0
// The log limits a source's state to 1 MiB. A larger state is stored as {"gzip": base64}.
#pragma once

#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

namespace sluice::taps {

// Throws FatalError if the state is too large even so.
[[nodiscard]] std::string pack_state(std::string json);
// Throws FatalError unless `stored` is a result of pack_state.
[[nodiscard]] JsonValue unpack_state(std::string_view stored, JsonDocument& document);

}  // namespace sluice::taps
