// SPDX-License-Identifier: Apache-2.0
// A pattern that is written for lines such as {"a": 1, "b": 2} must still match after an earlier step has changed the payload.
#pragma once

#include <optional>
#include <string_view>

#include "runtime/transform/event.hpp"

namespace sluice::transform {

// `line` is the event's payload_text(). Returns it with the blanks that the input had around its first colon and its first comma, or
// nothing if that makes no difference.
[[nodiscard]] std::optional<std::string_view> with_input_spacing(const Event& event, std::string_view line, Arena& arena);

}  // namespace sluice::transform
