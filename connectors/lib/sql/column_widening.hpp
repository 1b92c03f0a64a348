// SPDX-License-Identifier: Apache-2.0
// Outside `cdc` mode, a sink widens the columns whose type it has chosen. The column's comment records that choice.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>

namespace sluice::sql {

// True for the scalar types whose new columns get a comment.
[[nodiscard]] bool has_type_comment(TypeKind kind, bool native_types);
[[nodiscard]] std::string type_comment(const Type& type);
// Nothing for any other comment.
[[nodiscard]] std::optional<Type> type_in_comment(std::string_view comment);
// The type with at most microseconds, which is all that both databases store.
[[nodiscard]] Type with_microseconds(Type type);

}  // namespace sluice::sql
