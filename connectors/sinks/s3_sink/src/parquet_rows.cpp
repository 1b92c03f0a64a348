// SPDX-License-Identifier: Apache-2.0
#include "parquet_rows.hpp"

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

namespace sluice::s3 {
namespace {

constexpr std::size_t kSlotsKept = 64;

bool has_change_header(const Record& record) {
  return !header_or_empty(record, cdc::kGenerationHeader).empty();
}

}  // namespace

parquet::Tables& ParquetRows::tables(const Batch::Location& topic) {
  return topics_.try_emplace({std::string(topic.stream), std::string(topic.topic)}, settings_).first->second;
}

void ParquetRows::begin() {
  selected_.clear();
  while (slots_.size() > kSlotsKept) slots_.pop_back();
}

JsonValue ParquetRows::parse(std::size_t index, const Record& record) {
  while (slots_.size() <= index) slots_.emplace_back();
  if (!record.is_tombstone()) {
    const JsonValue payload = slots_[index].payload = slots_[index].document.parse(record.payload_or_empty());
    gets_delete_events_ = gets_delete_events_ || (has_change_header(record) && payload["op"].text() == "d" && payload["before"].exists());
    return payload;
  }
  if (settings_.skip_tombstones || !header_or_empty(record, cdc::kMarkerHeader).empty()) return {};
  if (has_change_header(record)) {
    // The tombstone after a delete event adds nothing. After unwrap_envelope, it is all that is left of the delete.
    if (gets_delete_events_) return {};
    throw RecordError("s3.tombstone", "a delete arrived as a tombstone, which has no fields to write as a Parquet row",
                      {.hint = "set deletes = \"rewrite\" in unwrap_envelope"});
  }
  throw RecordError("s3.tombstone", "a tombstone has no fields to write as a Parquet row", {.hint = "set parquet.skip_tombstones = true"});
}

const parquet::TablePtr& ParquetRows::select(std::size_t index, parquet::Tables& tables, const Record& record, bool follows_schema) {
  const parquet::TablePtr& table = tables.find(record, slots_[index].payload, follows_schema);
  if (table != table_) {
    // Their files could get the same name.
    if (!selected_.empty()) throw RecordError("parquet.invalid_fields", "the parts of a split record describe different columns");
    table_ = table;
  }
  selected_.push_back(index);
  return table_;
}

void ParquetRows::convert() {
  if (selected_.empty()) return;
  parquet::SchemaPtr schema = table_->schema;
  for (const std::size_t index : selected_) schema = converter_.convert(schema, slots_[index].payload, slots_[index].row);
  if (schema == table_->schema) return;
  for (const std::size_t index : selected_) schema = converter_.convert(schema, slots_[index].payload, slots_[index].row);
  table_->schema = std::move(schema);
}

}  // namespace sluice::s3
