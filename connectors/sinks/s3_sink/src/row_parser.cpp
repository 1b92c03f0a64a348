// SPDX-License-Identifier: Apache-2.0
#include "row_parser.hpp"

#include <fmt/format.h>

#include <sluice/change_event.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/envelope.hpp"

namespace sluice::s3 {
namespace {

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

RowParser::Parsed RowParser::upserted_row(const Record& record, JsonValue payload) {
  const cdc::TableInfo* table = source_tables_.read(record);
  const bool is_event = parquet::is_change_envelope(payload);
  if (table == nullptr && !is_event) return {payload};
  require_tap_table(is_event ? table : nullptr);
  const bool is_delete = payload["op"].text() == "d";
  return {payload[is_delete ? "before" : "after"], is_delete};
}

RowParser::Parsed RowParser::parse(const Record& record, JsonDocument& document) {
  const SinkMode mode = settings_.mode;
  const bool is_marker = !header_or_empty(record, cdc::kMarkerHeader).empty();
  // Only a log of changes has a row for the truncate event that begins a snapshot.
  if (is_marker && (mode != SinkMode::kAppend || record.is_tombstone() || !has_change_header(record))) return {};
  if (!record.is_tombstone()) {
    const JsonValue payload = document.parse(record.payload_or_empty());
    if (mode == SinkMode::kUpsert) return upserted_row(record, payload);
    if (mode == SinkMode::kSnapshot) return {snapshot_row(record, source_tables_.read(record), payload)};
    gets_delete_events_ = gets_delete_events_ || (has_change_header(record) && payload["op"].text() == "d" && payload["before"].exists());
    return {payload};
  }
  if (settings_.skips_tombstones()) return {};
  if (has_change_header(record)) {
    // The tombstone after a delete event adds nothing. After unwrap_envelope, it is all that is left of the delete.
    if (gets_delete_events_) return {};
    throw RecordError("s3.tombstone", "a delete arrived as a tombstone, which has no fields to write as a row",
                      {.hint = "set deletes = \"rewrite\" in unwrap_envelope"});
  }
  throw RecordError("s3.tombstone", "a tombstone has no fields to write as a row",
                    {.hint = settings_.writes_text_tables() ? "set skip_tombstones = true" : "set parquet.skip_tombstones = true"});
}

}  // namespace sluice::s3
