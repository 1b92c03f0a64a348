// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "row_writer.hpp"

namespace sluice::postgres {

// How to recognize the one spelling of a key column's value. Two values in that spelling are equal only if their texts are.
enum class KeySpelling : std::uint8_t { kUnknown, kInteger, kText, kUuid };

struct ArrayType {
  Oid element = 0;
  Oid array = 0;
};

// The form of a Statement that takes one array for each of its parameters. Each array holds either text or the column's own type.
struct SetStatement {
  struct KeyColumn {
    std::size_t parameter = 0;  // finds the row
    std::size_t assigned = 0;   // the column's value afterwards; `parameter` if the statement assigns none
    KeySpelling spelling = KeySpelling::kUnknown;
  };

  const Statement* row = nullptr;
  std::size_t number = 0;  // orders the statements of one table
  std::string sql = {};    // empty for a plain insert, which uses COPY
  // Has the effect of the upserts, and is faster if their rows exist. Empty if it could find other rows or miss an error.
  std::string update_sql = {};
  // Raises the errors that the upserts would raise, and writes nothing if their rows exist. Empty if no upsert may replace another.
  std::string check_sql = {};
  std::vector<ArrayType> types = {};            // of each parameter's column
  std::vector<KeyColumn> key = {};              // empty if the table has none
  std::vector<std::size_t> indexed_texts = {};  // parameters whose length an index limits
  std::vector<std::size_t> not_null = {};       // parameters that must have a value

  // Sets `out` to a text that is equal for all changes that can concern the same row. Returns false if there is no such text.
  [[nodiscard]] bool identify(const Tuple& values, std::string& out) const;
  // A number that roughly follows the order of the table's index. The table must have a key.
  [[nodiscard]] std::int64_t rank(const Tuple& values) const;
  // Whether check_sql finds every error that writing these values would cause.
  [[nodiscard]] bool can_check(const Tuple& values) const;
};

// Decides from the catalog whether changes to different rows of a table may be reordered. They may not if a trigger, rule, policy,
// foreign key, second unique index or user-defined check could observe the order.
class SetRules {
 public:
  // The transaction must have written the table, so that its lock keeps the definition as it is.
  SetRules(Connection& sql, const TargetTable& table);
  // Queues the reads of the constructor, on the same condition.
  static void expect(Connection& sql, const TargetTable& table);

  // Nothing if such changes must be applied one by one, in order. `row` is the change's statement, and outlives the result.
  [[nodiscard]] std::optional<SetStatement> plan(const Statement& row, const RowChange& change) const;

 private:
  struct ColumnFacts {
    std::string type;  // without domain and modifier: an explicit cast would cut a value that an assignment rejects
    KeySpelling spelling = KeySpelling::kUnknown;
    bool is_key = false;
    bool is_generated = false;
    bool has_default = false;
    bool is_indexed_text = false;
    bool has_own_cast = false;  // from text, which may differ from the type's input function
    bool is_not_null = false;
    // The call with which an assignment applies the type's modifier, such as a length. The value is its first argument.
    std::string fit_function;  // empty if there is no modifier
    std::string fit_arguments;
    ArrayType array_type;
  };

  void load_columns(const Rows& rows);
  [[nodiscard]] bool find_key(const RowChange& change, SetStatement& set) const;
  void write_sql(const RowChange& change, bool has_every_column, SetStatement& set) const;
  [[nodiscard]] std::string update_sql(const SetStatement& set, std::string_view changes, std::string_view insert) const;

  std::string sql_name_;
  bool reorders_ = false;
  bool collapses_ = false;        // only a long indexed text can fail after the constraints have passed
  bool only_casts_fail_ = false;  // no constraint but NOT NULL, and no domain or generated column
  std::map<std::string, ColumnFacts, std::less<>> columns_;
};

}  // namespace sluice::postgres
