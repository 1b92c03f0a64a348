// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "connectors/lib/mysql/connection.hpp"
#include "connectors/lib/sql/record_decoder.hpp"

namespace sluice::mysql_sink {

using mysql::Connection, mysql::quote_name, mysql::reject_record;
using sql::Column, sql::ColumnKind, sql::Field, sql::RowChange;

// The definition of a table, as the server reports it.
class Table {
 public:
  using Key = std::set<const Column*>;

  // Throws ConnectorError if the table is missing or not transactional.
  Table(Connection& sql, std::string_view name);
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  [[nodiscard]] const std::string& quoted() const { return quoted_; }
  // Ignores ASCII case, as the server does. Returns null if there is no such column.
  [[nodiscard]] const Column* find(std::string_view name) const;
  // Throws ConnectorError instead.
  [[nodiscard]] const Column& require(std::string_view name) const;
  [[nodiscard]] const Key& primary_key() const;
  void require_unique(const Key& key) const;
  [[nodiscard]] bool has_several_unique_indexes() const { return unique_indexes_.size() > 1; }
  [[nodiscard]] bool has_case_insensitive_key() const { return case_insensitive_key_; }

 private:
  std::string quoted_;
  std::map<std::string, Column, std::less<>> columns_;  // by lower-case name
  std::map<std::string, Key> unique_indexes_;
  bool case_insensitive_key_ = false;
};

// Appends a field of `change` as a literal that suits its column. Throws RecordError.
void append_value(const Connection& connection, const RowChange& change, const Field& cell, std::string& sql);

}  // namespace sluice::mysql_sink
