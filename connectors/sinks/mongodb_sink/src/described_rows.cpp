// SPDX-License-Identifier: Apache-2.0
#include "described_rows.hpp"

#include <algorithm>

#include <sluice/values/notation.hpp>
#include <sluice/values/spelling.hpp>

#include "connectors/lib/documents/renaming_target.hpp"

namespace sluice::mongodb_sink {

void DescribedRows::plan(const TableSchema& table, const Collection& collection) {
  if (table == table_ && collection.name == collection_) return;
  table_ = table;
  collection_ = collection.name;
  columns_.clear();
  const DatePaths dates(collection.date_fields);
  for (const TableColumn& column : table.columns) {
    const TableColumn stored{.name = stored_field_name(column.name, /*is_whole_key=*/false).value_or(column.name), .type = column.type};
    if (auto storage = native_storage(stored, dates, table.has_database_text))
      columns_.emplace(column.name, values::with_notation(*std::move(storage), column.type));
  }
}

const values::Storage* DescribedRows::declared_storage(const Row& row, std::string_view field) const {
  const auto column = row.has_native_types ? columns_.find(field) : columns_.end();
  return column == columns_.end() ? nullptr : &column->second;
}

void DescribedRows::add_fields(Document& document, const Row& row, const Collection& collection) {
  const DatePaths dates(collection.date_fields);
  if (row.has_native_types) plan(*row.table, collection);
  const bool is_typed = row.has_native_types || row.inferred != nullptr;
  std::size_t position = 0;
  for (const JsonValue field : row.fields) {
    const bool is_inferred = row.inferred != nullptr && declared_type(row.table, field.key(), position++) == nullptr;
    const std::optional<std::string> replacement = stored_field_name(field.key(), row.is_id_the_key);
    const std::string_view name = replacement ? *replacement : field.key();
    if (replacement && row.fields[name].exists()) throw documents::name_conflict("mongodb.record", field.key(), name);
    if (name == "_id" || (is_typed && field.is_null() && name.starts_with(values::kOriginalPrefix))) continue;
    const DatePaths own_dates = dates.below(name);
    const values::Storage* storage = is_inferred ? row.inferred->storage_for(field) : declared_storage(row, field.key());
    if (is_inferred && (own_dates.is_date() || own_dates.has_paths())) storage = nullptr;
    if (storage == nullptr) {
      document.add(name, field, own_dates);
      continue;
    }
    values::Fit fit = decoder_.decode(field, *storage, !is_inferred && row.table->has_database_text, value_);
    if (is_inferred && values::loses_text(field, value_.kind)) fit = std::max(fit, values::Fit::kRounded);
    add_native(document, name, value_);
    if (fit == values::Fit::kExact) continue;
    misfits_.add(collection.name, name, fit);
    // The source's own original takes precedence.
    const std::string original = values::original_column(name);
    if (row.fields[original].exists() && !row.fields[original].is_null()) continue;
    std::string text;
    values::append_original(field, text);
    document.add(original, text);
  }
}

}  // namespace sluice::mongodb_sink
