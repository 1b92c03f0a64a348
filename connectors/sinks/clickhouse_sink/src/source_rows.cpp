// SPDX-License-Identifier: Apache-2.0
#include "source_rows.hpp"

#include <algorithm>

#include <sluice/change/closest_type.hpp>

namespace sluice::clickhouse_sink {

SourceRow SourceRows::describe(const Record& record, JsonValue fields) {
  const bool is_described = settings_.text_field.empty() && (settings_.create_tables || settings_.native_types);
  const TableSchema* schema = is_described ? schemas_.read_closest(record) : nullptr;
  if (settings_.unsigned_integers) schema = unsigned_.mark(record, schema);
  return {.fields = fields, .schema = schema};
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
