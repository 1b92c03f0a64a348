// SPDX-License-Identifier: Apache-2.0
// Maps the types of source columns to ClickHouse's. A stored type is the Type that stands for one of ClickHouse's.
//
// A decimal has at most 76 digits. A fraction or very large integer in plain JSON gets Decimal(76, 9), or Float64 if only that holds it.
// Dates and times hold the years 1 to 9999, or 1900 to 2299 on older servers. With settings.input_format_read_datetime_number_as_raw_value
// = "1", ClickHouse 26.8 reads a number in the column's unit.
//
// A map needs string keys, and nested values are Nullable. A null array, map or struct and an array with several dimensions are stored as
// empty, and keep their originals. Outside the key, a NOT NULL column becomes Nullable at its first null.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::clickhouse_sink {

// The scale of a decimal that declares none. The server compares a decimal with a literal such as 37.37 as a float. With 9 places, that
// conversion is correct for two-place values up to 1e9 and four-place values up to 1e8. With 20, it is wrong for a quarter of them.
inline constexpr int kOpenDecimalScale = 9;

[[nodiscard]] inline bool is_nested(const Type& type) {
  return type.kind >= TypeKind::kList;
}
// True if a column for decimals without a precision holds the number exactly.
[[nodiscard]] bool fits_open_decimal(std::string_view number);
// The labels of an enum or of a list of enums. It is empty for other types.
[[nodiscard]] std::vector<std::string> labels_of(const Type& type);
// Replaces those labels. Without any, the enum becomes a string.
[[nodiscard]] Type with_labels(Type stored, std::vector<std::string> labels);
[[nodiscard]] bool has_bytes(const Type& type);
[[nodiscard]] bool has_dates(const Type& stored);

// The stored type of a new column. Without `native`, it is a string unless another type holds every value exactly.
[[nodiscard]] Type stored_type(const TableColumn& column, bool native);
[[nodiscard]] std::string spell_enum(std::vector<std::string> labels, const std::vector<int>& numbers);
// A nested type is never Nullable.
[[nodiscard]] std::string spell_type(const Type& stored, bool nullable);
// The nearest stored type, or kOther. A column is binary or an address only where `source` is.
[[nodiscard]] Type parse_stored_type(std::string_view text, const Type& source = {});
// Removes Nullable and LowCardinality.
[[nodiscard]] std::string_view bare_type(std::string_view type);
[[nodiscard]] bool is_nullable(std::string_view type);

// How to decode values of the type `source` for a column.
struct StorageOptions {
  bool has_all_years = false;  // and not only 1900 to 2299
  bool has_database_text = true;
};
[[nodiscard]] values::Storage storage_of(const Type& stored, const Type& source, StorageOptions options);

// The stored type for a column of insert mode that must hold the values of two stored types. If only a string holds both, it is
// `has` unless `widens_to_text`.
[[nodiscard]] Type common_stored_type(const Type& has, const Type& needs, bool native, bool widens_to_text);

// The type that a mirror's column needs after its source has changed from `before` to `after`. That is `current` if it fits, and nothing if
// the stored values cannot be converted. `is_own`: the sink has chosen `current`.
[[nodiscard]] std::optional<std::string> changed_column_type(std::string_view current, const TableColumn& before, const TableColumn& after,
                                                             bool is_own, bool native);

}  // namespace sluice::clickhouse_sink
