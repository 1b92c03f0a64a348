// SPDX-License-Identifier: Apache-2.0
// Outside `cdc` mode, a sink widens the columns whose type it has chosen. The column's comment records that choice.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/type.hpp>

namespace sluice::sql {

// A description with this many digits gives only the scale.
inline constexpr int kOpenPrecision = 38;

// The comment for a new column. Empty for the types that are never widened.
[[nodiscard]] std::string type_comment(const Type& type);
// Nothing for any other comment.
[[nodiscard]] std::optional<Type> type_in_comment(std::string_view comment);
// The narrowest type that holds the values of both, which is a string if they have nothing else in common. Nothing if `present` does.
[[nodiscard]] std::optional<Type> wider_type(const Type& present, const Type& needed);

}  // namespace sluice::sql
