// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "target_table.hpp"

namespace sluice::postgres {

// The text for a uuid column. The server reads the 32 digits of a BINARY(16), but not their prefix.
[[nodiscard]] constexpr std::string_view uuid_text(std::string_view text) {
  return text.starts_with("\\x") ? text.substr(2) : text;
}
// The SQL literal for a value of a bulk change, which is JSON. It is converted like the value of a row event.
[[nodiscard]] std::string value_literal(std::string_view json, const Column& column, const SinkConfig& config);
// The expression by which RowLocators finds a row. `texts` lists the row's values as text.
[[nodiscard]] std::string row_hash(std::string_view texts);

// The SQL for all changes with the same table, operation and field names. Values are always parameters.
class Statement {
 public:
  struct Parameter {
    bool from_match;
    std::size_t field;
    TypeKind kind;
    bool is_jsonb;
    bool is_uuid;
    std::string column;
  };

  // With `fields_are_text`, a JSON string holds PostgreSQL's text format even for a json column.
  // In `cdc` mode, identity columns and deferrable keys take the change's values too.
  // With a `locator` of RowLocators, the statement returns whether it had to scan the table.
  Statement(const TargetTable& table, const RowChange& change, bool fields_are_text, const SinkConfig& config, std::string_view locator);

  // Points `row` at the change's parameter values. `scratch` holds those that need conversion.
  // Without `has_zero_dates`, such a date is bad input, which the server rejects.
  void bind(const RowChange& change, bool has_zero_dates, Tuple& row, std::vector<std::string>& scratch) const;
  [[nodiscard]] const std::string& sql() const { return sql_; }
  // Empty if COPY cannot replace the statement.
  [[nodiscard]] const std::string& copy_sql() const { return copy_sql_; }
  // The positions in RowChange::values of the fields for bytea columns.
  [[nodiscard]] const std::vector<std::size_t>& binary_values() const { return binary_values_; }
  // Whether the change is lost unless the statement finds a row.
  [[nodiscard]] bool needs_row() const { return needs_row_; }
  [[nodiscard]] const std::vector<Parameter>& parameters() const { return parameters_; }
  [[nodiscard]] bool fields_are_text() const { return fields_are_text_; }
  // Whether this is one INSERT, UPDATE or DELETE, without a WITH clause.
  [[nodiscard]] bool is_plain() const { return is_plain_; }
  // The end of an upsert, from the space before ON CONFLICT.
  [[nodiscard]] const std::string& conflict_clause() const { return conflict_clause_; }

 private:
  [[nodiscard]] std::string parameter(bool from_match, std::size_t field, const Column& column);
  void build_insert(const TargetTable& table, const RowChange& change);
  void build_load_upsert(const TargetTable& table, const RowChange& change);
  void build_merge(const TargetTable& table, const RowChange& change);
  [[nodiscard]] std::string select(const TargetTable& table) const;
  [[nodiscard]] std::string assignments(const TargetTable& table, const RowChange& change);
  [[nodiscard]] std::string condition(const TargetTable& table, const RowChange& change);

  bool fields_are_text_;
  bool replace_nul_;
  std::string locator_;
  std::string locate_;  // the WITH query that uses it
  bool needs_row_ = false;
  bool is_plain_ = true;
  std::vector<Parameter> parameters_;
  std::vector<std::size_t> binary_values_;
  std::string sql_;
  std::string copy_sql_;
  std::string conflict_clause_;
};

}  // namespace sluice::postgres
