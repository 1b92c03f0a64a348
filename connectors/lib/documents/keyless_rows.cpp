// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/documents/keyless_rows.hpp"

#include <algorithm>

#include <sluice/change/row_describer.hpp>

namespace sluice::documents {

bool KeylessRows::admit(const TableSchema* table, const std::string& target) {
  constexpr std::size_t kReportedMax = 100;
  if (table == nullptr || std::ranges::any_of(table->columns, &TableColumn::key)) return false;
  if (is_strict_ && !is_source_table(*table)) return false;
  if (reported_.size() < kReportedMax && reported_.insert(target).second) {
    context_.set_condition({.code = code_,
                            .subject = target,
                            .severity = is_source_table(*table) ? Severity::kInfo : Severity::kWarning,
                            .text = "the rows for " + target + " have no key, so each is added as a new document and replaces none",
                            .hint = hint_});
  }
  return true;
}

}  // namespace sluice::documents
