// SPDX-License-Identifier: Apache-2.0
// Maps between Sluice's types and the declared types of SQLite's columns.
#pragma once

#include "connectors/lib/sqlite/database.hpp"

namespace sluice::sqlite {

// Empty for kUnknown, because a column without a type converts nothing.
[[nodiscard]] std::string declared_type(const Type& type);
// kOther for an unknown name. SQLite gives such a column numeric affinity.
[[nodiscard]] Type type_of_declared(std::string_view declared);
[[nodiscard]] bool has_text_affinity(std::string_view declared);

// The shortest digits that give the number back, without an exponent.
[[nodiscard]] std::string decimal_text(double number);
// Appends a stored value as JSON, spelled as change events spell a value of this kind.
void append_stored(sqlite3_stmt* row, int column, TypeKind kind, std::string& out);

}  // namespace sluice::sqlite
