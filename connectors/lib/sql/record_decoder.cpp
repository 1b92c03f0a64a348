// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/record_decoder.hpp"

#include <algorithm>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {

std::optional<RowChange> split_key_change(RowChange& change) {
  if (!change.changes_key || change.is_partial) return std::nullopt;
  change.changes_key = false;
  RowChange removal = change;
  removal.operation = ChangeOperation::kDelete;
  removal.values.clear();
  change.operation = ChangeOperation::kUpsert;
  for (Field& key : change.match) {
    if (const auto value = std::ranges::find(change.values, key.name, &Field::name); value != change.values.end()) key = *value;
  }
  return removal;
}

RowChange* RecordDecoder::decode(const Record& record, std::string_view topic, AppliedChanges& applied) {
  change_.values.clear();
  change_.match.clear();
  key_object_ = {};
  change_.has_postgres_text = header_or_empty(record, "sluice.values") == "postgres_text";
  if (settings_.mode == Mode::kCdc) return decode_event(record, applied);
  encoding_.check_row(record);
  change_.table = table_or(topic);
  change_.source_columns = header_or_empty(record, cdc::kColumnsHeader);
  change_.operation = settings_.mode == Mode::kInsert ? ChangeOperation::kInsert : ChangeOperation::kUpsert;
  if (record.is_tombstone()) {
    if (settings_.mode == Mode::kInsert) reject("a tombstone cannot be inserted");
    change_.operation = ChangeOperation::kDelete;
  } else if (settings_.payload_column.empty()) {
    const JsonValue row = payload_.parse(record.payload_or_empty());
    if (row.kind() != JsonKind::kObject) reject("the payload is not a JSON object");
    for (const JsonValue member : row) change_.values.push_back({.name = member.key(), .value = member});
  } else {
    change_.values.push_back({.name = settings_.payload_column, .bytes = record.payload_or_empty(), .is_payload = true});
  }
  return &change_;
}

RowChange* RecordDecoder::decode_event(const Record& record, AppliedChanges& applied) {
  const ChangeEvent* const event = events_.read(record, &applied);
  if (event == nullptr) return nullptr;
  encoding_.check(record, *event);
  change_.operation = event->operation;
  change_.schema = event->schema;
  change_.table = table_or(event->table);
  change_.match_whole_row = event->match_whole_row;
  change_.expect_new = event->expect_new;
  change_.changes_key = event->changes_key;
  change_.is_snapshot_row = event->is_snapshot_row;
  change_.is_partial = event->is_partial;
  change_.row_may_be_missing = false;
  change_.source_columns = event->source_columns.empty() ? header_or_empty(record, cdc::kConnectColumnsHeader) : event->source_columns;
  change_.is_debezium = event->source_columns.empty() && !change_.source_columns.empty();
  const JsonValue source = event->envelope["source"];
  change_.needs_value_check =
      change_.is_debezium || (change_.source_columns.empty() && (change_.has_postgres_text || source["version"].exists()));
  change_.undescribed_event = change_.needs_value_check && !change_.is_debezium ? event->envelope : JsonValue();
  const std::string_view connector = source["connector"].text();
  change_.source_table = event->table;
  change_.database = source["db"].text();
  change_.is_from_mysql = connector == "mysql" || connector == "mariadb";
  for (const JsonValue member : event->values) change_.values.push_back({.name = member.key(), .value = member});
  for (const JsonValue member : event->match) change_.match.push_back({.name = member.key(), .value = member});
  return &change_;
}

void RecordDecoder::add_key(const Record& record, std::string_view name, bool is_whole_key, const Column* column) {
  const auto names_column = [&](std::string_view other) {
    return other == name || (dialect_.names_ignore_case && std::ranges::equal(other, name, {}, ascii_lower, ascii_lower));
  };
  const auto found = std::ranges::find_if(change_.values, names_column, &Field::name);
  Field key{.name = name, .bytes = record.key_or_empty(), .column = column};
  bool has_value = true;
  if (found != change_.values.end()) {
    key = *found;
  } else if (record.key_or_empty().starts_with('{')) {
    if (!key_object_.exists()) key_object_ = key_.parse(record.key_or_empty());
    for (const JsonValue member : key_object_) {
      if (names_column(member.key())) key.value = member;
    }
    has_value = key.value.exists();
  } else {
    has_value = record.has_key() && is_whole_key;
  }
  if (!has_value || (dialect_.rejects_null_keys && key.value.is_null())) {
    reject("neither the payload nor the key has a value for key column " + quote(name, dialect_.name_quote));
  }
  change_.match.push_back(key);
  if (found == change_.values.end() && !record.is_tombstone()) change_.values.push_back(key);
}

}  // namespace sluice::sql
