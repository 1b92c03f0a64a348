// SPDX-License-Identifier: Apache-2.0
// Notices when a jq program reads the placeholder of an unchanged TOAST column. Moving it is not a read.
//
// libjq looks into a string, array or object through a few exported functions. This program wraps them, and recognizes a placeholder by
// its address. check_library() verifies that libjq calls the wrappers.
#pragma once

#include "runtime/transform/jq_worker/exact_numbers.hpp"

namespace sluice::jq_worker {

enum class Placeholders : std::uint8_t {
  kIgnore,
  kWatch,
  kWatchAsArrays,  // libjq skips a string in `.[]?` without a call, but the column may hold a JSON array or object
};

// Comparing a value with this string tells whether it is a watched placeholder, and is not a read.
inline constexpr std::string_view kPlaceholderQuestion = "is this an unchanged column of sluice?";

// Forgets the previous record's placeholders and reads.
void reset_placeholders(Placeholders mode);
// Takes and returns the jv that was made from `value`.
[[nodiscard]] jv watch_if_placeholder(const transform::Value& value, jv converted);
[[nodiscard]] bool has_placeholders();
// Returns whether a placeholder has been read since the previous call.
[[nodiscard]] bool take_placeholder_read();

}  // namespace sluice::jq_worker
