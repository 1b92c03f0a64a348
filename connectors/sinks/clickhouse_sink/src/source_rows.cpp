// SPDX-License-Identifier: Apache-2.0
#include "source_rows.hpp"

#include <algorithm>

#include <sluice/change/closest_type.hpp>

namespace sluice::clickhouse_sink {

SourceRow SourceRows::describe(const Record& record, JsonValue fields) {
  const bool is_described = settings_.text_field.empty() && (settings_.create_tables || settings_.native_types);
  const TableSchema* schema = is_described ? schemas_.read_closest(record) : nullptr;
  if (schema != nullptr && settings_.unsigned_integers) schema = with_unsigned_integers(record, *schema);
  return {.fields = fields, .schema = schema};
}

const TableSchema* SourceRows::with_unsigned_integers(const Record& record, const TableSchema& schema) {
  if (std::ranges::none_of(schema.columns, cdc::may_be_unsigned, &TableColumn::type)) return &schema;
  const std::string_view header = header_or_empty(record, cdc::kColumnsHeader);
  if (header != header_ || schema != unmarked_) {
    TableSchema marked = schema;
    cdc::mark_unsigned_columns(header, marked);
    marked_ = std::move(marked);
    unmarked_ = schema;
    header_ = header;
  }
  return &marked_;
}

SourceRow SourceRows::rename(const SourceRow& row, const StoredNames& names) {
  std::vector<mirror::Field> fields;
  for (const JsonValue field : row.fields) fields.push_back({.name = names.of(field.key()), .value = field});
  renamed_text_.clear();
  mirror::append_json_object(fields, renamed_text_);
  if (row.schema != nullptr) {
    renamed_schema_ = *row.schema;
    for (TableColumn& column : renamed_schema_.columns) names.rename(column);
  }
  return {.fields = renamed_fields_.parse(renamed_text_), .schema = row.schema != nullptr ? &renamed_schema_ : nullptr, .is_renamed = true};
}

}  // namespace sluice::clickhouse_sink
