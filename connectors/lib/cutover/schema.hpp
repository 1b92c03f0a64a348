// SPDX-License-Identifier: Apache-2.0
// The description of a table that a source returns and a sink turns into SQL. Types and expressions keep the spelling of their database.
// A sink parses them, and never runs them as they are.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>

namespace sluice::cutover {

enum class Dialect : std::uint8_t { kPostgres, kMysql };

inline constexpr std::size_t kPostgresNameBytesMax = 63;

struct Sequence {
  // kOwned is PostgreSQL's `serial`. kShared belongs to no column, or to another one.
  enum class Kind : std::uint8_t { kNone, kIdentity, kAlways, kOwned, kShared };

  Kind kind = Kind::kNone;
  std::string schema = {};
  std::string name = {};
  bool is_readable = true;  // false if the user may not read `last_value`
  std::int64_t last_value = 1;
  bool is_called = false;  // false if `last_value` is still to be used
  std::int64_t increment = 1;
  std::int64_t start = 1;
  std::string minimum = {};  // empty for the default
  std::string maximum = {};
  bool cycles = false;
};

struct Column {
  std::string name = {};
  std::string type = {};       // "enum" and "set" have `labels`; a domain has its base type
  std::string collation = {};  // in PostgreSQL, empty for the default
  std::vector<std::string> labels = {};
  bool not_null = false;
  std::string default_value = {};
  std::string generated = {};
  bool updates_to_now = false;  // ON UPDATE CURRENT_TIMESTAMP
  Sequence sequence = {};
  std::string wanted_type = {};  // from --type
  std::string comment = {};
  bool fits_usual_type = false;  // a survey has found only values that the type of narrow_type holds
  std::string attributes = {};   // the rest of a MySQL definition, which is not sent
};

struct IndexPart {
  std::string column = {};
  std::string expression = {};
  std::string operator_class = {};  // empty for the default
  std::int64_t prefix = 0;
  bool descending = false;
  bool nulls_reversed = false;

  friend bool operator==(const IndexPart&, const IndexPart&) = default;
};

// What indexes and constraints have in common.
struct Named {
  std::string name = {};
  bool name_is_shared = false;  // another table has an object of this name
  bool deferrable = false;
  bool deferred = false;
  bool validated = true;
};

struct Index : Named {
  std::string method = "btree";  // one of PostgreSQL's, "fulltext" or "spatial"
  std::vector<IndexPart> parts = {};
  std::vector<std::string> included = {};
  std::string predicate = {};
  bool primary = false;
  bool unique = false;
  bool is_constraint = false;
  bool nulls_equal = false;

  // Empty unless every part is a whole column.
  [[nodiscard]] std::vector<std::string> whole_columns() const;
};

struct Check : Named {
  std::string expression = {};
};

struct ForeignKey : Named {
  std::vector<std::string> columns = {};
  std::string parent_schema = {};
  std::string parent = {};
  std::vector<std::string> parent_columns = {};
  std::string on_update = "NO ACTION";
  std::string on_delete = "NO ACTION";
  bool match_full = false;
  bool parent_is_unique = true;
};

// Something that is not carried over. The output groups objects by their reason.
struct Note {
  std::string reason = {};
  std::string object = {};

  friend bool operator==(const Note&, const Note&) = default;
};

struct Table {
  Dialect dialect = Dialect::kPostgres;
  std::vector<Column> columns = {};
  std::vector<Index> indexes = {};
  std::vector<Check> checks = {};
  std::vector<ForeignKey> foreign_keys = {};
  std::vector<Note> notes = {};
  std::vector<Note> database_notes = {};  // on the objects beside the table
  std::string comment = {};
  bool has_namesake = false;  // a survey has found another table whose name differs only by case

  // Throws RecordError if a member has the wrong type.
  [[nodiscard]] static Table from_json(JsonValue value);
  [[nodiscard]] std::string to_json() const;

  // Falls back to the only column whose name differs in case, or was cut short. Returns null if there is none.
  [[nodiscard]] const Column* column(std::string_view name) const;
  // Whether the column identifies a row by itself, or refers to one.
  [[nodiscard]] bool is_identifier(const Column& column) const;
  // Removes the other columns, and every definition that mentions one.
  void keep_columns(const std::set<std::string>& names);
};

// The type without its arguments: "timestamp with time zone" of "timestamp(3) with time zone".
[[nodiscard]] std::string base_type(std::string_view type);
// The first argument of the type, or 0.
[[nodiscard]] std::int64_t type_length(std::string_view type);
[[nodiscard]] bool is_number_type(std::string_view type);
[[nodiscard]] bool is_text_type(std::string_view type);
// The usual PostgreSQL type for a MySQL type, if it holds only some of that type's values. Otherwise empty.
[[nodiscard]] std::string_view narrow_type(std::string_view mysql_type);

[[nodiscard]] std::string json_of(std::string_view text);
[[nodiscard]] std::string json_of(const std::vector<Note>& notes);

}  // namespace sluice::cutover
