// SPDX-License-Identifier: Apache-2.0
#include "row_change.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connectors/lib/postgres/row_format.hpp"

namespace sluice::postgres {
namespace {

void read_fields(JsonValue object, std::string_view what, std::vector<Field>& fields) {
  if (object.kind() != JsonKind::kObject) reject_record(fmt::format("{} is not a JSON object", what));
  for (const JsonValue member : object) fields.push_back({.name = member.key(), .value = member});
}

}  // namespace

void reject_record(std::string reason) {
  throw RecordError("postgres.record", std::move(reason));
}

bool RecordDecoder::decode(const Record& record, std::string_view topic, Progress& progress, RowChange& change) {
  change.values.clear();
  change.match.clear();
  change.schema = config_.schema;
  change.table = config_.table;
  change.source_columns = config_.payload_column.empty() ? header_or_empty(record, kColumnsHeader) : std::string_view();
  if (config_.mode == SinkMode::kCdc) return decode_event(record, progress, change);

  if (change.table.empty()) change.table = record.abi().origin != nullptr ? view(record.abi().origin->topic) : topic;
  change.operation = config_.mode == SinkMode::kInsert ? Operation::kInsert : Operation::kUpsert;
  if (record.is_tombstone()) {
    if (config_.mode == SinkMode::kInsert) reject_record("a tombstone cannot be inserted");
    change.operation = Operation::kDelete;
  } else if (config_.payload_column.empty()) {
    read_fields(payload_.parse(record.payload_or_empty()), "the payload", change.values);
  } else {
    change.values.push_back({.name = config_.payload_column, .bytes = record.payload_or_empty()});
  }
  return true;
}

void RecordDecoder::add_key(const Record& record, const std::vector<std::string>& columns, RowChange& change) {
  JsonValue key;
  for (const std::string& column : columns) {
    if (const auto found = std::ranges::find(change.values, column, &Field::name); found != change.values.end()) {
      change.match.push_back(*found);
      continue;
    }
    if (!key.exists() && record.key_or_empty().starts_with('{')) key = key_.parse(record.key_or_empty());
    const bool plain_key = record.has_key() && !key.exists() && columns.size() == 1;
    if (!plain_key && !key[column].exists())
      reject_record(fmt::format("neither the payload nor the key has a value for key column {}", quote(column)));
    change.match.push_back({.name = column, .value = key[column], .bytes = record.key_or_empty()});
    if (change.operation != Operation::kDelete) change.values.push_back(change.match.back());
  }
}

bool RecordDecoder::decode_event(const Record& record, Progress& progress, RowChange& change) {
  const ChangeEvent* const event = events_.read(record, &progress.applied);
  if (event == nullptr) return false;
  if (change.schema.empty()) change.schema = event->schema;
  if (change.table.empty()) change.table = event->table;
  change.operation = event->operation;
  change.changes_key = event->changes_key;
  change.expect_new = event->expect_new;
  change.match_whole_row = event->match_whole_row;
  if (change.operation == Operation::kTruncate) change.source_slot = header_or_empty(record, kSlotHeader);
  for (const JsonValue member : event->match) change.match.push_back({.name = member.key(), .value = member});
  for (const JsonValue member : event->values) change.values.push_back({.name = member.key(), .value = member});
  if (change.changes_key) {
    // An identity column cannot be assigned even its own value.
    for (const Field& old : change.match) {
      std::erase_if(change.values, [&](const Field& field) { return field.name == old.name && field.value.text() == old.value.text(); });
    }
  }
  return true;
}

}  // namespace sluice::postgres
