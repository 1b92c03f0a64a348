// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/outcome.hpp>

#include "connectors/lib/sql/upsert_codes.hpp"
#include "connectors/lib/upserts/keyless_rows.hpp"

namespace sluice::sql {

// For an upsert into a table without a key. The key belongs to the table, so a refusal stops the sink instead of rejecting each row.
class KeylessTables {
 public:
  KeylessTables(const Context& context, std::string_view setup_error, bool is_strict)
      : rows_(context, kNoKeyCode, kHint, is_strict), setup_error_(setup_error) {}

  // Returns if the sink may append the row. `declared` may be null.
  void admit(const TableSchema* declared, std::string_view table) {
    if (rows_.admit(declared, table)) return;
    const std::string text = "table " + std::string(table) + " has no primary key to upsert by";
    if (declared == nullptr) throw ConnectorError(setup_error_, text, {.hint = kHint});
    throw ConfigError("/key_columns", text, kHint);
  }

 private:
  static constexpr const char* kHint =
      R"(Add a primary key, set `key_columns` to the columns of a unique index, or set `mode = "insert"`.)";

  upserts::KeylessRows rows_;
  std::string setup_error_;
};

}  // namespace sluice::sql
