// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string_view>

#include <sluice/blocks/block.hpp>

#include "connectors/lib/sql/target_column.hpp"

namespace sluice::postgres {

struct EncodedCell {
  blocks::Encoding encoding = blocks::Encoding::kText;  // kText if there is none
  std::string field = {};                               // of a binary COPY: a length of four bytes, and the value
};

// Recognizes the cells of a column that ChangeWriter would neither convert, reject nor warn about. In doubt, a cell does not pass.
struct CellRule {
  bool is_sent = false;              // the table takes the column, so the server validates its encoding
  TypeKind kind = TypeKind::kOther;  // see kind_of
  bool quotes_strings = false;       // a string is stored as a JSON string
  bool may_have_nul = false;
  bool takes_uuid_bytes = false;  // see uuid_text
  bool is_converted = false;      // ChangeWriter has to convert or check every value
  bool has_database_text = false;
  std::optional<sql::Column> checked = {};      // a value that it would round is rejected
  std::optional<values::Storage> storage = {};  // sql::RowFitter fits the values to it

  // If the check has to encode the cell, it stores the result in `encoded`.
  [[nodiscard]] bool passes(const blocks::Cell& cell, EncodedCell& encoded) const;
  // The same for a typed cell. If it does not pass, its text still may.
  [[nodiscard]] bool passes_typed(blocks::Encoding encoding, std::string_view bytes) const;
  // Also true for a NUL character that is escaped as in JSON.
  [[nodiscard]] static bool has_nul(std::string_view text);
};

}  // namespace sluice::postgres
