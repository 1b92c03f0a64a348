// SPDX-License-Identifier: Apache-2.0
#include "text_rows.hpp"

#include "connectors/lib/parquet/envelope.hpp"
#include "connectors/lib/parquet/row_converter.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kKnownTextBytesMax = 2 << 20;

}  // namespace

CsvHeaderPtr TextRows::header_of(const writers::RowEncoder& encoder) {
  if (settings_.format != SinkFormat::kCsv) return nullptr;
  std::vector<std::string> names;
  for (const TableColumn& column : encoder.table().columns) names.push_back(column.name);
  const auto [entry, is_new] = headers_.try_emplace(std::move(names));
  if (is_new) {
    entry->second = std::make_shared<const std::string>(encoder.header());
    known_bytes_ += entry->second->size() + (entry->first.size() * sizeof(std::string));
  }
  return entry->second;
}

TextRows::Table& TextRows::find(const Record& record, JsonValue row) {
  // The headers of a change event describe its rows, not the envelope.
  const bool is_event = settings_.mode == SinkMode::kAppend && parquet::is_change_envelope(row);
  const TableSchema* const described = is_event ? nullptr : schemas_.read(record);
  key_ = is_event ? "event" : "";
  if (described != nullptr) {
    for (const std::string_view header :
         {cdc::kTableSchemaHeader, cdc::kColumnsHeader, cdc::kConnectColumnsHeader, cdc::kTypesHeader, cdc::kValuesHeader})
      key_.append(header_or_empty(record, header)).push_back('\n');
  }
  if (const auto found = tables_.find(key_); found != tables_.end()) return found->second;
  Table table{std::make_unique<writers::RowEncoder>(settings_.table_format(), settings_.csv,
                                                    described != nullptr ? *described : TableSchema(),
                                                    described != nullptr ? header_or_empty(record, cdc::kColumnsHeader) : "")};
  table.header = header_of(*table.encoder);
  known_bytes_ += key_.size();
  return tables_[key_] = std::move(table);
}

void TextRows::encode(const Record& record, JsonValue row, Encoded& out) {
  last_ = nullptr;
  if (known_bytes_ > kKnownTextBytesMax) {
    tables_.clear();
    headers_.clear();
    known_bytes_ = 0;
  }
  Table& table = find(record, row);
  if (table.encoder->extend_header(row)) table.header = header_of(*table.encoder);
  out.text.clear();
  if (row.exists()) table.encoder->append(row, header_or_empty(record, parquet::kJsonNullsHeader), out.text);
  out.header = table.header;
  last_ = &table;
}

writers::RowEncoder* TextRows::encoder_for(const blocks::Template& shape) {
  return last_ != nullptr && last_->encoder->has_columns_of(shape) ? last_->encoder.get() : nullptr;
}

}  // namespace sluice::s3
