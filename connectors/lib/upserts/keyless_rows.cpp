// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/upserts/keyless_rows.hpp"

#include <algorithm>

#include <sluice/change/declared_type.hpp>

namespace sluice::upserts {

bool KeylessRows::admit(const TableSchema* table, std::string_view target) {
  constexpr std::size_t kReportedMax = 100;
  if (table == nullptr || std::ranges::any_of(table->columns, &TableColumn::key)) return false;
  if (is_strict_ && !is_source_table(*table)) return false;
  if (reported_.size() < kReportedMax && !reported_.contains(target)) {
    const std::string& subject = *reported_.emplace(target).first;
    context_.set_condition({.code = code_,
                            .subject = subject,
                            .severity = is_source_table(*table) ? Severity::kInfo : Severity::kWarning,
                            .text = "the rows for " + subject + " have no key, so they are appended and replace none",
                            .hint = hint_});
  }
  return true;
}

void KeylessRows::clear(std::string_view target) {
  const auto found = reported_.find(target);
  if (found == reported_.end()) return;
  context_.clear_condition(code_, target);
  reported_.erase(found);
}

}  // namespace sluice::upserts
