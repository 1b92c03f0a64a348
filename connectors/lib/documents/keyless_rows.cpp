// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/documents/keyless_rows.hpp"

#include <algorithm>

#include <sluice/values/storage.hpp>

namespace sluice::documents {
namespace {

bool lists_every_field(const TableSchema& table, JsonValue row) {
  bool is_listed = true;
  for (const JsonValue field : row)
    is_listed = is_listed && (table.find(field.key()) != nullptr || field.key().starts_with(values::kOriginalPrefix));
  return is_listed;
}

}  // namespace

bool KeylessRows::admit(const TableSchema* table, JsonValue row, const std::string& target) {
  constexpr std::size_t kReportedMax = 100;
  if (table == nullptr || std::ranges::any_of(table->columns, &TableColumn::key)) return false;
  // A job derives the mode for any source of tables. For a file or a transform's description, only the user can have chosen it.
  const bool is_source_table = table->has_database_text || !table->name.empty();
  if (!is_source_table && !lists_every_field(*table, row)) return false;
  if (reported_.size() < kReportedMax && reported_.insert(target).second) {
    context_.set_condition({.code = code_,
                            .subject = target,
                            .severity = is_source_table ? Severity::kInfo : Severity::kWarning,
                            .text = "the rows for " + target + " have no key, so each is added as a new document and replaces none",
                            .hint = hint_});
  }
  return true;
}

}  // namespace sluice::documents
