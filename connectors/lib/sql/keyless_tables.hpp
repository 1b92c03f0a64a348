// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/outcome.hpp>

#include "connectors/lib/rows/description.hpp"
#include "connectors/lib/sql/upsert_codes.hpp"
#include "connectors/lib/upserts/keyless_rows.hpp"

namespace sluice::sql {

// For an upsert into a table without a key. The key belongs to the table, so a refusal stops the sink instead of rejecting each row.
class KeylessTables {
 public:
  KeylessTables(const Context& context, std::string_view setup_error, bool is_strict)
      : rows_(context, kNoKeyCode, kHint, is_strict), setup_error_(setup_error) {}

  // Returns if the sink may append the row. `keyless` describes a table without a key, or is null.
  void admit(const rows::Description* keyless, std::string_view table) {
    const TableSchema source{.has_database_text = keyless != nullptr && (keyless->is_from_database || !keyless->table.empty())};
    if (rows_.admit(keyless != nullptr ? &source : nullptr, table)) return;
    const std::string text = "table " + std::string(table) + " has no primary key to upsert by";
    if (keyless == nullptr) throw ConnectorError(setup_error_, text, {.hint = kHint});
    throw ConfigError("/key_columns", text, kHint);
  }

 private:
  static constexpr const char* kHint =
      R"(Add a primary key, set `key_columns` to the columns of a unique index, or set `mode = "insert"`.)";

  upserts::KeylessRows rows_;
  std::string setup_error_;
};

}  // namespace sluice::sql
