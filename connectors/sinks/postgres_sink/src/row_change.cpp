// SPDX-License-Identifier: Apache-2.0
#include "row_change.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connectors/postgres/row_format.hpp"

namespace sluice::postgres {
namespace {

std::string_view find_header(const Record& record, std::string_view name) {
  for (const Header& header : record.headers()) {
    if (header.name() == name) return header.value();
  }
  return {};
}

void read_fields(JsonValue object, std::string_view what, std::vector<Field>& fields) {
  if (object.kind() != JsonKind::kObject) reject_record(fmt::format("{} is not a JSON object", what));
  for (const JsonValue member : object) fields.push_back({.name = member.key(), .value = member});
}

// Removes the wrapper that Kafka Connect's JsonConverter adds.
JsonValue without_schema(JsonValue value) {
  return value["schema"].exists() && value["payload"].kind() == JsonKind::kObject ? value["payload"] : value;
}

bool is_repeat(const Record& record, JsonValue source, Progress& progress) {
  const std::string_view generation = find_header(record, kGenerationHeader);
  const auto lsn = source["commit_lsn"].as_int64();
  const auto index = source["index"].as_int64();
  // Redriven dead letters are in no particular order.
  if (generation.empty() || !lsn || !index || record.abi().origin != nullptr) return false;
  auto last = progress.applied.find(generation);
  if (last == progress.applied.end()) last = progress.applied.try_emplace(std::string(generation)).first;
  if (std::pair(*lsn, *index) <= last->second) return true;
  last->second = {*lsn, *index};
  return false;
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
  change.source_columns = config_.payload_column.empty() ? find_header(record, kColumnsHeader) : std::string_view();
  if (config_.mode == SinkMode::kCdc) return !record.is_tombstone() && decode_event(record, progress, change);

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
  const JsonValue event = without_schema(payload_.parse(record.payload_or_empty()));
  const JsonValue source = event["source"];
  const std::string_view op = event["op"].text();
  if (op.size() != 1 || op.find_first_of("crudt") != 0) reject_record("the payload is not a change event: `op` must be c, r, u, d or t");
  if (is_repeat(record, source, progress)) return false;
  if (change.schema.empty()) change.schema = source["schema"].text();
  if (change.table.empty()) change.table = source["table"].text();
  if (op == "t") {
    change.operation = Operation::kTruncate;
    change.source_slot = find_header(record, kSlotHeader);
    return true;
  }
  // postgres_cdc_source keeps both halves of a key change in one partition. The second becomes an UPDATE, which keeps TOAST values.
  if (op == "d" && !change.source_columns.empty() && !find_header(record, kNewKeyHeader).empty()) return false;
  decode_row_event(record, event, change);
  return true;
}

void RecordDecoder::decode_row_event(const Record& record, JsonValue event, RowChange& change) {
  const std::string_view op = event["op"].text();
  const bool native = !change.source_columns.empty();
  const std::string_view old_key = native ? find_header(record, kOldKeyHeader) : std::string_view();
  change.changes_key = !old_key.empty();
  change.expect_new = op == "c" || op == "r";
  change.match_whole_row = !record.has_key();
  if (record.has_key()) {
    read_fields(without_schema(key_.parse(change.changes_key ? old_key : record.key_or_empty())), "the key", change.match);
  } else if (!change.expect_new) {
    read_fields(event["before"], "the record has no key, and `before`", change.match);
  }
  if (op == "d") {
    change.operation = Operation::kDelete;
    return;
  }
  read_fields(event["after"], "`after`", change.values);
  const std::size_t width = change.values.size();
  for (const JsonValue name : event["unchanged"])
    std::erase_if(change.values, [&](const Field& field) { return field.name == name.text(); });
  if (change.changes_key) {
    // An identity column cannot be assigned even its own value.
    for (const Field& old : change.match) {
      std::erase_if(change.values, [&](const Field& field) { return field.name == old.name && field.value.text() == old.value.text(); });
    }
  }
  if (!native) std::erase_if(change.values, [](const Field& field) { return field.value.text() == kUnavailableValue; });
  if (record.has_key()) {
    change.operation = change.changes_key || change.values.size() != width ? Operation::kUpdate : Operation::kUpsert;
  } else {
    change.operation = change.expect_new ? Operation::kInsert : Operation::kUpdate;
  }
}

}  // namespace sluice::postgres
