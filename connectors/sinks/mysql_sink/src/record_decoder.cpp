// SPDX-License-Identifier: Apache-2.0
#include "record_decoder.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace sluice::mysql_sink {

const RowChange* RecordDecoder::decode(const Record& record, std::string_view topic, AppliedChanges& applied) {
  change_.values.clear();
  change_.match.clear();
  key_object_ = {};
  from_postgres_ = !header_or_empty(record, cdc::kColumnsHeader).empty();
  if (settings_.mode == Mode::kCdc) {
    if (!decode_event(record, applied)) return nullptr;
  } else {
    select_table(record.abi().origin != nullptr ? view(record.abi().origin->topic) : topic);
    decode_row(record);
  }
  // Records whose fields differ only in order can then share a statement.
  std::ranges::sort(change_.values, {}, &Cell::column);
  return &change_;
}

bool RecordDecoder::select_table(std::string_view default_name) {
  const std::string_view name = settings_.table.empty() ? default_name : settings_.table;
  auto found = tables_.find(name);
  const bool unknown = found == tables_.end();
  if (unknown) {
    if (name.empty() || name == settings_.offsets_table || name.find('\0') != name.npos) {
      reject_record(fmt::format("{} cannot be a target table", quote_name(name)));
    }
    found = tables_.try_emplace(std::string(name), sql_, name).first;
  }
  change_.table = &found->second;
  return unknown;
}

void RecordDecoder::add_field(JsonValue field, std::vector<Cell>& cells) const {
  const Column* column = change_.table->find(field.key());
  if (column == nullptr) {
    if (settings_.ignore_unknown_fields) return;
    const std::string text = fmt::format("table {} has no column {}", change_.table->quoted(), quote_name(field.key()));
    // A column that was added at the source is in every later event, so a mirror waits.
    if (settings_.mode != Mode::kCdc) reject_record(text);
    throw ConnectorError("mysql.setup", text, {.hint = "Add the column, or set `ignore_unknown_fields`."});
  }
  if (!column->generated) cells.push_back({.column = column, .value = field, .from_postgres = from_postgres_});
}

bool RecordDecoder::decode_event(const Record& record, AppliedChanges& applied) {
  const ChangeEvent* const event = events_.read(record, &applied);
  if (event == nullptr || (event->operation == ChangeOperation::kTruncate && !settings_.apply_truncates)) return false;
  const bool qualified = !event->schema.empty() && event->schema != "public";
  if (qualified ? select_table(fmt::format("{}_{}", event->schema, event->table)) : select_table(event->table)) check_key_collation();
  change_.operation = event->operation;
  change_.match_whole_row = event->match_whole_row;
  for (const JsonValue field : event->values) add_field(field, change_.values);
  for (const JsonValue field : event->match) {
    if (event->match_whole_row) {
      add_field(field, change_.match);
    } else {
      change_.match.push_back({.column = &change_.table->require(field.key()), .value = field, .from_postgres = from_postgres_});
    }
  }
  return true;
}

void RecordDecoder::check_key_collation() const {
  const std::string& table = change_.table->quoted();
  if (!from_postgres_ || !change_.table->has_case_insensitive_key()) return context_.clear_condition("mysql.collation", table);
  context_.set_condition({.code = "mysql.collation",
                          .subject = table,
                          .text = fmt::format("a key of table {} ignores case, so different source rows can collide", table),
                          .hint = "Use the collation utf8mb4_nopad_bin (MariaDB) or utf8mb4_0900_bin (MySQL)."});
}

void RecordDecoder::decode_row(const Record& record) {
  change_.operation = settings_.mode == Mode::kInsert ? ChangeOperation::kInsert : ChangeOperation::kUpsert;
  if (record.is_tombstone()) {
    if (settings_.mode == Mode::kInsert) reject_record("a tombstone cannot be inserted");
    change_.operation = ChangeOperation::kDelete;
  } else if (settings_.payload_column.empty()) {
    const JsonValue row = payload_.parse(record.payload_or_empty());
    if (row.kind() != JsonKind::kObject) reject_record("the payload is not a JSON object");
    for (const JsonValue field : row) add_field(field, change_.values);
  } else {
    change_.values.push_back({.column = &change_.table->require(settings_.payload_column), .bytes = record.payload_or_empty()});
  }
  if (settings_.mode == Mode::kInsert) return;
  for (const std::string& name : settings_.key_columns) add_key(record, change_.table->require(name), settings_.key_columns.size() == 1);
  if (!settings_.key_columns.empty()) return;
  const Table::Key& key = change_.table->primary_key();
  for (const Column* column : key) add_key(record, *column, key.size() == 1);
}

void RecordDecoder::add_key(const Record& record, const Column& column, bool is_whole_key) {
  const auto found = std::ranges::find(change_.values, &column, &Cell::column);
  Cell cell{.column = &column, .bytes = record.key_or_empty(), .from_postgres = from_postgres_};
  bool has_value = true;
  if (found != change_.values.end()) {
    cell = *found;
  } else if (record.key_or_empty().starts_with('{')) {
    if (!key_object_.exists()) key_object_ = key_.parse(record.key_or_empty());
    for (const JsonValue field : key_object_) {
      if (change_.table->find(field.key()) == &column) cell.value = field;
    }
    has_value = cell.value.exists();
  } else {
    has_value = record.has_key() && is_whole_key;
  }
  if (!has_value || cell.value.is_null())
    reject_record(fmt::format("neither the payload nor the key has a value for key column {}", column.quoted));
  change_.match.push_back(cell);
  if (found == change_.values.end() && !record.is_tombstone()) change_.values.push_back(cell);
}

}  // namespace sluice::mysql_sink
