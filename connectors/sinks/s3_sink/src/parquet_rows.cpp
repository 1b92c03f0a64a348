// SPDX-License-Identifier: Apache-2.0
#include "parquet_rows.hpp"

#include <fmt/format.h>

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/envelope.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kSlotsKept = 64;

bool has_change_header(const Record& record) {
  return !header_or_empty(record, cdc::kGenerationHeader).empty();
}

JsonValue snapshot_row(const Record& record, const cdc::TableInfo* table, JsonValue payload) {
  if (table == nullptr) return payload;
  if (!table->markers || !has_change_header(record) || !parquet::is_change_envelope(payload)) {
    throw FatalError("s3.not_a_snapshot", "nothing marks where a snapshot of " + table->label() + " begins, so its rows could repeat",
                     {.hint = "keep the source's own envelope and its truncate events, and remove unwrap_envelope"});
  }
  const std::string_view op = payload["op"].text();
  if (op == "r" || op == "c") return payload["after"];
  throw FatalError("s3.not_a_snapshot",
                   fmt::format("the event at offset {} has the operation {:.10}, which changes written rows", record.offset(), op),
                   {.hint = "set mode = \"append\" with a new directory for a log of changes, or use iceberg_sink for a mirror"});
}

}  // namespace

void require_tap_table(const cdc::TableInfo* table) {
  if (table != nullptr && table->origin.starts_with("tap-")) return;
  throw FatalError("s3.cannot_upsert", "mode = \"upsert\" applies only the change events of a tap, in their envelope",
                   {.hint = "set mode = \"append\" with a new directory for a log of changes, or use iceberg_sink for a mirror"});
}

JsonValue ParquetRows::upserted_row(Slot& slot, const Record& record) {
  const cdc::TableInfo* table = source_tables_.read(record);
  const bool is_event = parquet::is_change_envelope(slot.payload);
  if (table == nullptr && !is_event) return slot.payload;
  require_tap_table(is_event ? table : nullptr);
  slot.is_delete = slot.payload["op"].text() == "d";
  return slot.payload[slot.is_delete ? "before" : "after"];
}

parquet::Tables& ParquetRows::tables(const Batch::Location& topic) {
  return topics_.try_emplace({std::string(topic.stream), std::string(topic.topic)}, settings_).first->second;
}

void ParquetRows::begin() {
  selected_.clear();
  while (slots_.size() > kSlotsKept) slots_.pop_back();
}

JsonValue ParquetRows::parse(std::size_t index, const Record& record) {
  while (slots_.size() <= index) slots_.emplace_back();
  slots_[index].is_delete = false;
  const bool is_marker = !header_or_empty(record, cdc::kMarkerHeader).empty();
  // Only a log of changes has a row for the truncate event that begins a snapshot.
  if (is_marker && (mode_ != SinkMode::kAppend || record.is_tombstone() || !has_change_header(record))) return {};
  if (!record.is_tombstone()) {
    const JsonValue payload = slots_[index].payload = slots_[index].document.parse(record.payload_or_empty());
    if (mode_ == SinkMode::kUpsert) return slots_[index].payload = upserted_row(slots_[index], record);
    if (mode_ == SinkMode::kSnapshot) return slots_[index].payload = snapshot_row(record, source_tables_.read(record), payload);
    gets_delete_events_ = gets_delete_events_ || (has_change_header(record) && payload["op"].text() == "d" && payload["before"].exists());
    return payload;
  }
  if (settings_.skip_tombstones) return {};
  if (has_change_header(record)) {
    // The tombstone after a delete event adds nothing. After unwrap_envelope, it is all that is left of the delete.
    if (gets_delete_events_) return {};
    throw RecordError("s3.tombstone", "a delete arrived as a tombstone, which has no fields to write as a Parquet row",
                      {.hint = "set deletes = \"rewrite\" in unwrap_envelope"});
  }
  throw RecordError("s3.tombstone", "a tombstone has no fields to write as a Parquet row", {.hint = "set parquet.skip_tombstones = true"});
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
