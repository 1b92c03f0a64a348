// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "connectors/lib/mysql/column_type.hpp"
#include "connectors/lib/mysql/connection.hpp"
#include "connectors/lib/sql/record_decoder.hpp"
#include "connectors/lib/sql/table_planner.hpp"

namespace sluice::mysql {

using sql::Column;

// The definition of a table, as the server reports it.
class Table final : public sql::PlannedTable {
 public:
  using Key = std::set<const Column*>;  // contains null for a prefix or an expression
  struct Definition {
    Column column;
    ColumnType type;
    std::string collation;
    std::int64_t position = 0;  // from 1
    bool nullable = false;
    bool is_indexed = false;
  };
  using Definitions = std::map<std::string, Definition, std::less<>>;  // by lower-case name

  enum class Use : std::uint8_t { kWrite, kRead };

  // Throws ConnectorError if the table is missing, or is to be written and is not transactional.
  Table(Connection& sql, std::string_view name, Use use = Use::kWrite);
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;
  // What the constructor asks the server, for a ReadAhead.
  [[nodiscard]] static Statements queries(const Connection& sql, std::string_view name, Use use = Use::kWrite);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& quoted() const { return quoted_; }
  // The result of SHOW CREATE TABLE.
  [[nodiscard]] const std::string& create_statement() const { return create_; }
  // Ignores ASCII case, as the server does. A name that InnoDB reserves also finds its replacement. Returns null if there is no such
  // column.
  [[nodiscard]] const Column* find(std::string_view name) const;
  [[nodiscard]] const Column* column(std::string_view name) const override { return find(name); }
  // Empty unless the primary key has only whole columns.
  [[nodiscard]] const std::vector<std::string>& key_names() const override { return key_names_; }
  [[nodiscard]] std::span<const Column* const> optional_columns() const override { return optional_columns_; }
  [[nodiscard]] const Definition* definition(std::string_view name) const;
  [[nodiscard]] bool has_text_column(std::string_view name) const;
  [[nodiscard]] const Definitions& definitions() const { return columns_; }
  // Throws ConnectorError instead.
  [[nodiscard]] const Column& require(std::string_view name) const;
  [[nodiscard]] const std::map<std::string, Key>& unique_indexes() const { return unique_indexes_; }
  [[nodiscard]] bool has_unique(const Key& key) const;
  // Whether the column's collation can equate different texts.
  [[nodiscard]] bool equates_texts(const Column& column, std::string_view exact_collation) const;
  void require_unique(const Key& key) const;
  [[nodiscard]] bool has_several_unique_indexes() const { return unique_indexes_.size() > 1; }
  [[nodiscard]] bool has_case_insensitive_key() const { return case_insensitive_key_; }

 private:
  std::string name_;
  std::string quoted_;
  std::string create_;
  Definitions columns_;
  std::map<std::string, Key> unique_indexes_;
  std::vector<std::string> key_names_;
  std::vector<const Column*> optional_columns_;
  bool case_insensitive_key_ = false;
};

using sql::lower_case;

}  // namespace sluice::mysql
