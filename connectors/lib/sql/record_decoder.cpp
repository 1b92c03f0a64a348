// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/record_decoder.hpp"

#include <algorithm>

#include "connectors/lib/sql/stored_names.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {

RowChange* RecordDecoder::decode(const Record& record, std::string_view topic, AppliedChanges& applied) {
  key_object_ = {};
  if (settings_.mode == Mode::kCdc) {
    last_ = events_.decode(record, applied);
    if (last_ != nullptr) last_->table = table_or(last_->table);
    return last_;
  }
  events_.encoding().check_row(record);
  row_.values.clear();
  row_.match.clear();
  row_.table = table_or(topic);
  row_.operation = settings_.mode == Mode::kInsert ? ChangeOperation::kInsert : ChangeOperation::kUpsert;
  if (settings_.follow_description) follow_description(record);
  if (record.is_tombstone()) {
    if (settings_.mode == Mode::kInsert && !settings_.follow_description) reject("a tombstone cannot be inserted");
    row_.operation = ChangeOperation::kDelete;
  } else if (settings_.payload_column.empty()) {
    const JsonValue row = payload_.parse(record.payload_or_empty());
    if (row.kind() != JsonKind::kObject) reject("the payload is not a JSON object");
    for (const JsonValue member : row) {
      // Filling the field in place is measurably faster than copying one.
      Field& field = row_.values.emplace_back();
      field.name = member.key();
      field.value = member;
    }
    if (const std::string_view nulls = settings_.load.is_set ? header_or_empty(record, kJsonNullsHeader) : ""; !nulls.empty()) {
      for (const JsonValue name : key_.parse(nulls)) {
        const auto field = std::ranges::find(row_.values, name.text(), &Field::name);
        if (field != row_.values.end()) *field = {.name = field->name, .bytes = "null"};
      }
    }
    for (const std::string& name : settings_.load.key) {
      if (!row[name].exists() || row[name].is_null()) reject("the row has no value for key column " + quote(name, dialect_.name_quote));
    }
  } else {
    row_.values.push_back({.name = settings_.payload_column, .bytes = record.payload_or_empty(), .is_payload = true});
  }
  return last_ = &row_;
}

void RecordDecoder::follow_description(const Record& record) {
  const rows::Description& description = describer_.describe(record);
  if (description.table.empty()) reject("the record has no description that names its table");
  const std::string_view name = description.table;
  const std::size_t dot = name.find('.');
  row_.schema = name.substr(0, dot == std::string_view::npos ? 0 : dot);
  row_.table = name.substr(dot + 1);
  const bool needs_key = settings_.mode != Mode::kInsert || record.is_tombstone();
  if (needs_key && description.key.empty()) reject("the record's description has no key");
  if (settings_.mode != Mode::kUpdate) return;
  row_.operation = ChangeOperation::kUpdate;
  row_.row_may_be_missing = true;
}

void RecordDecoder::add_key(const Record& record, std::string_view name, bool is_whole_key) {
  const auto names_column = [&](std::string_view other) {
    return other == name || (dialect_.names_ignore_case && std::ranges::equal(other, name, {}, ascii_lower, ascii_lower));
  };
  const auto found = std::ranges::find_if(last_->values, names_column, &Field::name);
  Field key{.name = name, .bytes = record.key_or_empty()};
  bool has_value = true;
  if (found != last_->values.end()) {
    key = *found;
  } else if (record.key_or_empty().starts_with('{')) {
    if (!key_object_.exists()) key_object_ = key_.parse(record.key_or_empty());
    for (const JsonValue member : key_object_) {
      if (names_column(member.key())) key.value = member;
    }
    for (const JsonValue member : key_object_) {
      if (!key.value.exists() && is_stored_as(member.key(), name)) key.value = member;
    }
    has_value = key.value.exists();
  } else {
    has_value = record.has_key() && is_whole_key;
  }
  if (!has_value || (dialect_.rejects_null_keys && key.value.is_null())) {
    reject("neither the payload nor the key has a value for key column " + quote(name, dialect_.name_quote));
  }
  last_->match.push_back(key);
  if (found == last_->values.end() && !record.is_tombstone()) last_->values.push_back(key);
}

}  // namespace sluice::sql
