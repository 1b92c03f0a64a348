// SPDX-License-Identifier: Apache-2.0
#include <algorithm>

#include <sluice/mirror/row_change.hpp>

#include "../../unavailable_value.hpp"

namespace sluice::mirror {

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

RowChange* ChangeDecoder::decode(const Record& record, AppliedChanges& applied) {
  const ChangeEvent* const event = events_.read(record, &applied);
  if (event == nullptr) return nullptr;
  encoding_.check(record, *event);
  change_.values.clear();
  change_.match.clear();
  change_.has_postgres_text = header_or_empty(record, cdc::kValuesHeader) == "postgres_text";
  change_.operation = event->operation;
  change_.schema = change_.source_schema = event->schema;
  change_.table = change_.source_table = event->table;
  change_.match_whole_row = event->match_whole_row;
  change_.expect_new = event->expect_new;
  change_.changes_key = event->changes_key;
  change_.is_snapshot_row = event->is_snapshot_row;
  change_.is_partial = event->is_partial;
  change_.partial_row = event->is_partial ? event->envelope["after"] : JsonValue();
  change_.derived = header_or_empty(record, detail::kDerivedHeader);
  change_.row_may_be_missing = false;
  change_.source_columns = event->source_columns.empty() ? header_or_empty(record, cdc::kConnectColumnsHeader) : event->source_columns;
  change_.is_debezium = event->source_columns.empty() && !change_.source_columns.empty();
  const JsonValue source = event->envelope["source"];
  change_.needs_value_check =
      change_.is_debezium || (change_.source_columns.empty() && (change_.has_postgres_text || source["version"].exists()));
  change_.undescribed_event = change_.needs_value_check && !change_.is_debezium ? event->envelope : JsonValue();
  const std::string_view connector = source["connector"].text();
  change_.database = source["db"].text();
  change_.is_from_mysql = connector == "mysql" || connector == "mariadb";
  change_.position = event->position;
  change_.offset = record.offset();
  for (const JsonValue member : event->values) change_.values.push_back({.name = member.key(), .value = member});
  for (const JsonValue member : event->match) change_.match.push_back({.name = member.key(), .value = member});
  return &change_;
}

}  // namespace sluice::mirror
