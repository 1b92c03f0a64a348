// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <stdexcept>

#include <sluice/change/closest_type.hpp>
#include <sluice/change/table_schema.hpp>
#include <sluice/outcome.hpp>

namespace sluice {
namespace {

constexpr std::size_t kKnownSchemaBytesMax = 2 << 20;

TableSchema decode_table_schema(std::string_view header, std::string_view text) {
  if (header == cdc::kTableSchemaHeader || header == cdc::kTypesHeader) {
    try {
      return parse_table_schema(text);
    } catch (const std::invalid_argument& error) {
      throw RecordError("record.invalid_payload", "the header " + std::string(header) + " is invalid: " + error.what());
    }
  }
  TableSchema table;
  for (const ColumnDescription& column : describe_columns(text))
    table.columns.push_back({.name = column.name,
                             .type = type_of(column),
                             .key = column.key,
                             .not_null = column.not_null,
                             .key_position = column.key_position});
  return table;
}

}  // namespace

Type type_of(const ColumnDescription& column) {
  return type_of_column(column.native_type, column.native_modifier, column.base_type, column.base_modifier);
}

const TableSchema* TableSchemaReader::read(const Record& record) {
  if (record.headers().empty()) return nullptr;
  for (const std::string_view header : {cdc::kTableSchemaHeader, cdc::kColumnsHeader, cdc::kConnectColumnsHeader, cdc::kTypesHeader}) {
    const std::string_view text = header_or_empty(record, header);
    if (text.empty()) continue;
    auto found = known_.find(text);
    if (found == known_.end()) {
      TableSchema table = decode_table_schema(header, text);
      if (known_bytes_ > kKnownSchemaBytesMax) {
        known_.clear();
        closest_.clear();
        known_bytes_ = 0;
      }
      known_bytes_ += text.size();
      found = known_.emplace(text, std::move(table)).first;
    }
    found->second.has_database_text = !header_or_empty(record, cdc::kColumnsHeader).empty() ||
                                      !header_or_empty(record, cdc::kConnectColumnsHeader).empty() ||
                                      header_or_empty(record, cdc::kValuesHeader) == "postgres_text";
    return &found->second;
  }
  return nullptr;
}

const TableSchema* TableSchemaReader::read_closest(const Record& record) {
  const TableSchema* const table = read(record);
  const auto is_other = [](const TableColumn& column) { return column.type.kind == TypeKind::kOther; };
  if (table == nullptr || std::ranges::none_of(table->columns, is_other)) return table;
  std::string_view columns = header_or_empty(record, cdc::kColumnsHeader);
  if (columns.empty()) columns = header_or_empty(record, cdc::kConnectColumnsHeader);
  if (columns.empty()) return table;
  auto& cached = closest_[table];
  if (cached.first != columns) {
    TableSchema closest = *table;
    cdc::use_closest_types(columns, closest);
    cached = {std::string(columns), std::move(closest)};
  }
  return &cached.second;
}

}  // namespace sluice
