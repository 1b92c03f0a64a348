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
    if (keyless == nullptr) throw ConnectorError(setup_error_, no_key_text(table), {.hint = kHint});
    throw ConfigError("/key_columns", no_key_text(table), kHint);
  }

  // For rows whose source has declared a key.
  [[noreturn]] void refuse_keyed_rows(std::string_view table) const {
    throw ConnectorError(
        setup_error_, no_key_text(table),
        {.hint = std::string(kHint) + " If the job filled this table under an earlier `edition`, its rows lack the key: go back to that "
                                      "edition, or set `table` to a new name and run `sluice state reset` to read everything again."});
  }

 private:
  static std::string no_key_text(std::string_view table) { return "table " + std::string(table) + " has no primary key to upsert by"; }

  static constexpr const char* kHint =
      R"(Add a primary key, set `key_columns` to the columns of a unique index, or set `mode = "insert"`.)";

  upserts::KeylessRows rows_;
  std::string setup_error_;
};

}  // namespace sluice::sql
