// SPDX-License-Identifier: Apache-2.0
// Types for the columns that a database describes only by their text, in a sink that lacks the database's own types.
#pragma once

#include <string_view>

#include <sluice/change/table_schema.hpp>
#include <sluice/change/type_details.hpp>

namespace sluice::cdc {

// The type whose values compare as the column's do. In place of kOther, it can be a number with a notation, an enum or a list.
// Decode the values with values::with_notation.
[[nodiscard]] Type closest_type(const ColumnDescription& column, const TypeDetails& details = {});
// Applies closest_type to the columns that are kOther in both descriptions. An enum stays text, because only a mirror follows its labels.
// Throws RecordError.
void use_closest_types(std::string_view source_columns, TableSchema& table);

// True for the type by which sources describe an unsigned 64-bit integer.
[[nodiscard]] bool may_be_unsigned(const Type& type);
// Sets Type::is_unsigned as closest_type does, for a sink that has such integers. Throws RecordError.
void mark_unsigned_columns(std::string_view source_columns, TableSchema& table);

}  // namespace sluice::cdc
