// SPDX-License-Identifier: Apache-2.0
// The one description of a row's columns. The SQL sinks read it instead of the record's headers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/mirror/tracked_table.hpp>

namespace sluice::rows {

struct Column {
  std::string name = {};
  Type type = {};  // for a new column; kUnknown leaves the choice to the values
  bool is_declared = false;
  bool is_key = false;                               // of the declared table
  std::optional<mirror::TrackedColumn> native = {};  // the column in the source database
  bool is_exact = false;                             // `type` is the native type, which no transform has changed
  bool is_native_binary = false;                     // the source database stores bytes, whatever `type` is
};

// The columns that have a native type.
enum class NativeTypes : std::uint8_t {
  kNone,
  kFields,  // the fields of a Debezium event, before any transforms
  kTable,   // every column of the source table
};

// The properties that all columns of a row share, including the fields that the description omits.
struct Traits {
  bool has_database_text = false;  // strings are spelled as a database source spells its values, and not as in plain JSON
  bool is_approximate = false;     // values can be finer than their types say
  bool has_zero_dates = false;     // MySQL's 0000-00-00 is a value, and not bad input
  NativeTypes native_types = NativeTypes::kNone;
  bool is_declared = false;            // an existing table follows the declared types
  bool is_declared_by_source = false;  // or by a transform, and not only by a decoder
  bool is_from_database = false;       // a database has given the types, and not a survey of values

  friend auto operator<=>(const Traits&, const Traits&) = default;
};

// A row may have fields that are not listed, and lack some that are.
struct Description : Traits {
  std::string table = {};                    // the declared name
  std::vector<Column> columns = {};          // the declared columns come first
  std::vector<std::string> key = {};         // of the declared table, in the key's order
  std::vector<std::string> native_key = {};  // of the source table, in the key's order
  std::string column_options = {};           // input for sql::ColumnOptions
  std::string native_id = {};                // equal for descriptions with the same native columns
  bool has_notations = false;                // a declared type has one
  bool has_mysql_collations = false;
  std::exception_ptr native_error = {};

  [[nodiscard]] bool has_native_types() const { return native_types != NativeTypes::kNone; }
  // Throws RecordError if the native types are invalid. That rejects only the rows that need them.
  void check_native_types() const {
    if (native_error) std::rethrow_exception(native_error);
  }

  // These four return null if there is no such column. `position` is tried first, because fields usually have the columns' order.
  [[nodiscard]] const Column* find_declared(std::string_view name, std::size_t position = 0) const {
    if (!is_declared) return nullptr;
    const Column* const column = position < columns.size() && columns[position].name == name ? &columns[position] : find(name);
    return column != nullptr && column->is_declared ? column : nullptr;
  }
  [[nodiscard]] const Type* declared_type(std::string_view name, std::size_t position = 0) const {
    const Column* const column = find_declared(name, position);
    return column != nullptr && column->type.kind != TypeKind::kUnknown ? &column->type : nullptr;
  }
  [[nodiscard]] const Column* find_native(std::string_view name) const {
    check_native_types();
    const Column* const column = find(name);
    return column != nullptr && column->native ? column : nullptr;
  }
  [[nodiscard]] const Column* find_exact(std::string_view name) const {
    const Column* const column = find_native(name);
    return column != nullptr && column->is_exact ? column : nullptr;
  }

 private:
  [[nodiscard]] const Column* find(std::string_view name) const {
    const auto found = std::ranges::find(columns, name, &Column::name);
    return found == columns.end() ? nullptr : &*found;
  }
};

}  // namespace sluice::rows
