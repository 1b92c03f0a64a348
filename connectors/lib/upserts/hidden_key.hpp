// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

namespace sluice::upserts {

// Rejects a record whose key a transform has hidden. A sink that finds the row by `columns` accepts it if they lack the hidden column.
inline void reject_hidden_key(const Record& record, std::span<const std::string> columns = {}) {
  const std::string_view hidden = header_or_empty(record, "sluice.hidden_key");
  if (hidden.empty() || (!columns.empty() && std::ranges::find(columns, hidden) == columns.end())) return;
  throw RecordError("record.invalid_payload", "a transform has hidden a field of the key, so the record does not identify its row",
                    {.hint = "Hide that field with the transform hash, which keeps keys distinct, and test only the key in its `when`. "
                             "Or make the sink append."});
}

}  // namespace sluice::upserts
