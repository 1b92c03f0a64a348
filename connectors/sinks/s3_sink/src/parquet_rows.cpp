// SPDX-License-Identifier: Apache-2.0
#include "parquet_rows.hpp"

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

namespace sluice::s3 {
namespace {

constexpr std::size_t kSlotsKept = 64;

// A change source follows a delete event with a tombstone, and its markers have no payload.
bool is_change_tombstone(const Record& record) {
  return !header_or_empty(record, cdc::kGenerationHeader).empty() || !header_or_empty(record, "sluice.marker").empty();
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
  if (!record.is_tombstone()) return slots_[index].payload = slots_[index].document.parse(record.payload_or_empty());
  if (settings_.skip_tombstones || is_change_tombstone(record)) return {};
  throw RecordError("s3.tombstone", "a tombstone has no fields to write as a Parquet row", {.hint = "set parquet.skip_tombstones = true"});
}

const parquet::TablePtr& ParquetRows::select(std::size_t index, parquet::Tables& tables, const Record& record) {
  const parquet::TablePtr& table = tables.find(record, slots_[index].payload);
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
