// SPDX-License-Identifier: Apache-2.0
// Converts values before SQLite sees them, so that a column's affinity changes none.
//
// Dates hold the years 1 to 9999. An INTEGER column that the sink created becomes NUMERIC when a fraction arrives, which rewrites the
// table. In an owner's timestamp column, the sink copies the format of the first value in the first 1000 rows, but always writes UTC.
// Without infer_types, an undeclared field gets a column without a type.
#pragma once

#include "connectors/lib/sqlite/database.hpp"

namespace sluice::sqlite {

// What a column holds of the source's values. The kind is kUnknown if neither has a type.
[[nodiscard]] values::Storage column_storage(const std::string& declared, const Type& source, bool has_database_text);
// Times become text in UTC, in the form of SQLite's datetime(), which sorts correctly.
[[nodiscard]] Value stored_value(const values::Value& value);
// Gives a stored timestamp the separator, fraction digits and UTC suffix of another, so that their texts compare correctly.
void spell_like(std::string_view sample, std::string& timestamp);
// For a column without a type. A number that SQLite cannot hold stays text.
[[nodiscard]] Value untyped_value(JsonValue field);
// The text without surrounding white space and a leading plus sign.
[[nodiscard]] std::string_view bare_text(std::string_view text);

}  // namespace sluice::sqlite
