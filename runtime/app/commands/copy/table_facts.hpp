// SPDX-License-Identifier: Apache-2.0
// The result of the sink's step `describe`; see docs/internals/copy.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/json_struct.hpp"

namespace sluice::app {

struct ColumnFacts {
  std::string name{};
  std::string type{};
  std::string native{};
  bool required = false;
  bool generated = false;
  bool widens = false;      // Sluice chose the type
  bool is_untyped = false;  // Sluice created it without values

  bool operator==(const ColumnFacts&) const = default;
};
BOOST_DESCRIBE_STRUCT(ColumnFacts, (), (name, type, native, required, generated, widens, is_untyped))

struct LedgerFacts {
  std::uint64_t files = 0;
  std::uint64_t last_entry = 0;
};
BOOST_DESCRIBE_STRUCT(LedgerFacts, (), (files, last_entry))

// It has only `name` if the sink has no such step.
struct TableFacts {
  std::string name{};
  std::optional<bool> exists{};
  std::optional<bool> has_rows{};  // empty if the user may not read the table
  bool is_ours = false;
  bool may_hide_references = false;
  std::vector<std::string> key{};
  std::vector<ColumnFacts> columns{};
  std::optional<LedgerFacts> known{};     // empty if the user may not use the ledger
  std::vector<std::string> neighbours{};  // all tables of its schema, if the command has asked for the files of other tables

  [[nodiscard]] bool is_sql() const { return exists.has_value(); }
  [[nodiscard]] bool is_present() const { return exists.value_or(false); }
  [[nodiscard]] bool may_have_rows() const { return has_rows.value_or(true); }
  [[nodiscard]] bool has_ledger_entries() const { return is_present() && known && known->files > 0; }
  [[nodiscard]] std::vector<std::string> column_names() const {
    std::vector<std::string> names;
    names.reserve(columns.size());
    for (const ColumnFacts& column : columns) names.push_back(column.name);
    return names;
  }
};
BOOST_DESCRIBE_STRUCT(TableFacts, (), (name, exists, has_rows, is_ours, may_hide_references, key, columns, known, neighbours))

}  // namespace sluice::app
