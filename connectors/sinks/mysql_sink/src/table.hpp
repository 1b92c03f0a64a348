// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

#include "connection.hpp"

namespace sluice::mysql_sink {

enum class ColumnKind : std::uint8_t { kText, kChar, kNumber, kFloat, kBit, kBinary, kDateTime, kOther };

struct Column {
  std::string quoted;
  ColumnKind kind = ColumnKind::kOther;
  bool generated = false;
};

// One value for one column.
struct Cell {
  const Column* column = nullptr;
  JsonValue value = {};
  std::string_view bytes = {};  // a whole payload or key; used if `value` is missing
  bool from_postgres = false;
};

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

// Appends the cell as a literal that suits its column. Throws RecordError.
void append_value(const Connection& connection, const Cell& cell, std::string& sql);

}  // namespace sluice::mysql_sink
