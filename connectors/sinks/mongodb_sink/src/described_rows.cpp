// SPDX-License-Identifier: Apache-2.0
#include "described_rows.hpp"

#include <sluice/values/notation.hpp>

namespace sluice::mongodb_sink {

void DescribedRows::add_fields(Document& document, JsonValue row, const TableSchema& table, const Collection& collection) {
  const DatePaths dates(collection.date_fields);
  if (table != table_ || collection.name != collection_) {
    table_ = table;
    collection_ = collection.name;
    columns_.clear();
    for (const TableColumn& column : table.columns) {
      if (auto storage = native_storage(column, dates, table.has_database_text))
        columns_.emplace(column.name, values::with_notation(*std::move(storage), column.type));
    }
  }
  for (const JsonValue field : row) {
    const std::string_view name = field.key();
    if (name == "_id" || (field.is_null() && name.starts_with(values::kOriginalPrefix))) continue;
    const auto column = columns_.find(name);
    if (column == columns_.end()) {
      document.add(name, field, dates.below(name));
      continue;
    }
    const values::Fit fit = decoder_.decode(field, column->second, table.has_database_text, value_);
    add_native(document, name, value_);
    if (fit == values::Fit::kExact) continue;
    misfits_.add(collection.name, name, fit);
    // The source's own original takes precedence.
    const std::string original = values::original_column(name);
    if (row[original].exists() && !row[original].is_null()) continue;
    std::string text;
    values::append_original(field, text);
    document.add(original, text);
  }
}

}  // namespace sluice::mongodb_sink
