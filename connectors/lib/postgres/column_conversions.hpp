// SPDX-License-Identifier: Apache-2.0
// The types that a cut-over gives to PostgreSQL's columns. They are spelled as format_type prints them.
#pragma once

#include <string>
#include <string_view>

#include "connectors/lib/cutover/schema.hpp"

namespace sluice::postgres {

// The type that postgres_sink creates for a MySQL type. It holds every value.
[[nodiscard]] std::string lossless_type(std::string_view mysql_type);
// The type that an application on PostgreSQL would have for a column of a MySQL table.
[[nodiscard]] std::string usual_type(const cutover::Table& table, const cutover::Column& column);
// Whether usual_type can be `narrow` for a column whose lossless_type is `lossless`.
[[nodiscard]] bool is_usual_narrowing(std::string_view lossless, std::string_view narrow);
// Whether the sink can write the values that it would store as `from` to a column of type `to`. It then stores each value exactly, or
// rejects it.
[[nodiscard]] bool sink_can_write(std::string_view from, std::string_view to, cutover::Dialect source);
// An expression for a value of type `from` as `to`. It fails for a number other than 0 and 1 as a boolean.
[[nodiscard]] std::string converted_value(const std::string& value, const std::string& from, const std::string& to);
[[nodiscard]] bool is_integer_type(std::string_view type);

}  // namespace sluice::postgres
