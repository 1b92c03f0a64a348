// SPDX-License-Identifier: Apache-2.0
#include "parquet_rows.hpp"

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/envelope.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kSlotsKept = 64;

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
  const RowParser::Parsed parsed = parser_.parse(record, slots_[index].document);
  slots_[index].is_delete = parsed.is_delete;
  return slots_[index].payload = parsed.row;
}

const parquet::TablePtr& ParquetRows::select(std::size_t index, parquet::Tables& tables, const Record& record,
                                             parquet::Tables::Rules rules) {
  const parquet::TablePtr& table = tables.find(record, slots_[index].payload, rules);
  if (table != table_) {
    // Their files could get the same name.
    if (!selected_.empty()) throw RecordError("parquet.invalid_fields", "the parts of a split record describe different columns");
    table_ = table;
  }
  slots_[index].json_nulls = header_or_empty(record, parquet::kJsonNullsHeader);
  selected_.push_back(index);
  return table_;
}

parquet::SchemaPtr ParquetRows::convert_selected(parquet::SchemaPtr schema, parquet::InferenceRules rules) {
  for (const std::size_t index : selected_) {
    Slot& slot = slots_[index];
    schema = converter_.convert(schema, slot.payload, slot.row, slot.json_nulls, rules);
  }
  return schema;
}

void ParquetRows::convert(const Dataset& dataset) {
  if (selected_.empty()) return;
  // The offsets are stored with the inferred types of only the records that have no description.
  const bool recalls_types = dataset.types.infer_types || table_->is_partial;
  const parquet::InferenceRules rules{.infer_types = dataset.types.infer_types,
                                      .known_types = recalls_types ? &dataset.layout.known_types : nullptr};
  parquet::SchemaPtr schema = convert_selected(table_->schema, rules);
  if (schema == table_->schema) return;
  // The files of the first layout have only the inferred members of an envelope.
  if (const JsonValue event = slots_[selected_.front()].payload; !dataset.has_first_layout && parquet::is_change_envelope(event)) {
    const auto completed = std::make_shared<parquet::Schema>(*schema);
    parquet::complete_envelope(*completed, event);
    schema = completed;
  }
  table_->schema = convert_selected(std::move(schema), rules);
}

parquet::BlockReader* ParquetRows::read_after(const blocks::Block& block, std::uint32_t index) {
  const Slot& slot = slots_.front();
  const parquet::BlockReader::Model model{
      .index = index, .schema = *table_->schema, .row = slot.row, .is_unwrapped = slot.payload.key() == "after"};
  return block_reader_.start_after(block, model) ? &block_reader_ : nullptr;
}

}  // namespace sluice::s3
