// SPDX-License-Identifier: Apache-2.0
#include "row_writer.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/blocks/batch.hpp>

namespace sluice::mirror {
namespace {

using OperationKind = RowOperation::Kind;

OperationKind kind_of(ChangeOperation operation) {
  switch (operation) {
    case ChangeOperation::kUpdate:
      return OperationKind::kUpdate;
    case ChangeOperation::kDelete:
      return OperationKind::kDelete;
    case ChangeOperation::kTruncate:
      return OperationKind::kClear;
    default:
      return OperationKind::kPut;
  }
}

// Whether the key of every row is an object of its own cells, and has no null.
bool has_cells_as_key(const RowChange& first, const blocks::Block& block) {
  using blocks::Piece;
  blocks::Pattern expected;
  for (const Field& key : first.match) {
    const auto index = static_cast<std::size_t>(std::ranges::find(first.values, key.name, &Field::name) - first.values.begin());
    if (index == first.values.size() || block.stored_columns()[index].null_cells > 0) return false;
    expected.push_back(Piece::literal((expected.empty() ? '{' : ',') + cdc::json_quote(block.shape().columns[index]) + ':'));
    expected.push_back(Piece::cell(index));
  }
  expected.push_back(Piece::literal("}"));
  return block.shape().key == expected;
}

std::string pin_name(const Table& table, const std::string& event_id) {
  return (table.staging_for.empty() ? "live:" : "staged:") + event_id;
}

}  // namespace

const std::string& RowWriter::event_id(const RowChange& change) {
  if (!event_id_.empty()) return event_id_;
  if (change.position) {
    return event_id_ = fmt::format("{}:{}.{}:{}:{}", change.position->generation, change.source_schema, change.source_table,
                                   change.position->commit, change.position->index);
  }
  part_ = std::exchange(last_offset_, change.offset) == change.offset ? part_ + 1 : 0;
  const Origin& origin = work_.origin;
  const std::string partition = origin.name.empty() ? origin.full_topic() : origin.name;
  return event_id_ = fmt::format("{}{}:{}:{}", work_.state.prefix(), partition, change.offset, part_);
}

RowOperation RowWriter::operation_of(const RowChange& change) const {
  const Origin& origin = work_.origin;
  return {.kind = kind_of(change.operation),
          .key = change.match,
          .values = change.values,
          .location = {.stream = origin.stream, .topic = origin.topic, .partition = origin.partition},
          .offset = change.offset,
          .change = &change};
}

bool RowWriter::write_block(const Table& table, const RowChange& first, const BlockRows& rows) {
  RowOperation operation = operation_of(first);
  operation.key_is_whole_row = first.match_whole_row;
  const bool has_plain_keys = first.match_whole_row ? !rows.block.shape().key : has_cells_as_key(first, rows.block);
  return operation.kind == OperationKind::kPut && has_plain_keys && work_.write_block(table, operation, rows);
}

void RowWriter::write(const Table& table, const RowChange& change) {
  if (work_.atomicity == Atomicity::kNone && defer(table, change)) return;
  RowOperation operation = operation_of(change);
  if (operation.kind == OperationKind::kClear) return work_.write(table, operation);
  if (operation.kind == OperationKind::kUpdate && !change.changes_key && !change.match_whole_row) {
    // The second half of a key change, whose old row is gone.
    if (change.is_partial && change.expect_new) {
      work_.target.report_incomplete(table.live_name(),
                                     "a row lacks TOAST columns after a change of its primary key. REPLICA IDENTITY FULL prevents that");
    }
    if (!change.is_partial || change.expect_new) operation.kind = OperationKind::kPut;
  }
  if (work_.atomicity == Atomicity::kPerTable) {
    operation.key_is_whole_row = change.match_whole_row;
    operation.must_exist =
        !change.row_may_be_missing && operation.kind != OperationKind::kPut && (change.is_partial || change.match_whole_row);
    return work_.write(table, operation);
  }
  if (change.match_whole_row) return write_keyless(table, change, event_id(change));
  if (change.changes_key) return move(table, change, operation);
  // Each update announces the attempt, because a later one in the same transaction may need its row.
  if (operation.kind == OperationKind::kUpdate) operation.must_exist = work_.is_first_attempt(change.offset) && !change.row_may_be_missing;
  work_.write(table, operation);
}

bool RowWriter::defer(const Table& table, const RowChange& change) {
  if (!work_.write_deferred) deferred_.clear();  // after a rollback
  const bool is_collecting = deferred_.contains(table.name);
  if (!change.match_whole_row || change.operation == ChangeOperation::kTruncate ||
      (has_old_row(change) && work_.has_pin(table.live_name(), pin_name(table, event_id(change))))) {
    if (is_collecting) work_.flush();
    return false;
  }
  if (!is_collecting && !has_old_row(change)) return false;
  KeylessChanges& changes = deferred_.try_emplace(table.name, table).first->second;
  changes.add(change, event_id(change));
  work_.write_deferred = [this] {
    for (auto& entry : std::exchange(deferred_, {})) write_deferred(entry.second);
  };
  if (changes.is_full()) work_.flush();
  return true;
}

// A change whose row is not found here gets a lookup of its own.
void RowWriter::write_deferred(KeylessChanges& changes) {
  const Table& table = changes.table();
  const auto& entries = changes.finish();
  work_.flush();
  const std::vector<std::string> ids = changes.find_row_ids(work_.target, work_.context);
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (has_old_row(entries[i].change)) work_.add_pin(table.live_name(), pin_name(table, entries[i].event_id), '+' + ids[i]);
  }
  if (!ids.empty()) work_.checkpoint();
  for (const KeylessChanges::Entry& entry : entries) write_keyless(table, entry.change, entry.event_id);
}

void RowWriter::write_keyless(const Table& table, const RowChange& change, const std::string& id) {
  RowOperation operation = operation_of(change);
  operation.key = {};
  if (operation.kind == OperationKind::kPut) {
    operation.row_id = id;
    return work_.write(table, operation);
  }
  const auto old = find_old_row(table, change, id);
  if (!old) return;
  operation.row_id = old->id;
  work_.write(table, operation);
}

void RowWriter::move(const Table& table, const RowChange& change, RowOperation operation) {
  std::vector<Field> values = change.values;
  const auto has = [&](std::string_view name) { return std::ranges::count(values, name, &Field::name) > 0; };
  std::vector<Field> key = change.match;
  for (Field& field : key) {
    if (!has(field.name)) values.push_back(field);
    field = *std::ranges::find(values, field.name, &Field::name);
  }
  JsonDocument document;
  const auto old = change.is_partial ? find_old_row(table, change, event_id(change)) : std::nullopt;
  for (const JsonValue value : old ? document.parse(old->values) : JsonValue()) {
    const bool is_column = table.columns.empty() || std::ranges::count(table.columns, value.key(), &TableColumn::name) > 0;
    if (is_column && !has(value.key())) values.push_back({.name = value.key(), .value = value});
  }
  operation.kind = OperationKind::kDelete;
  operation.values = {};
  work_.write(table, operation);
  // During a snapshot, the source reads a moved row again.
  if (change.is_partial && !old && change.row_may_be_missing) return;
  operation.kind = OperationKind::kPut;
  operation.key = key;
  operation.values = values;
  work_.write(table, operation);
}

std::optional<StoredRow> RowWriter::find_old_row(const Table& table, const RowChange& change, const std::string& id) {
  // A plus sign and the row's id or values, or a minus sign.
  const std::string pin = work_.pinned(table.live_name(), pin_name(table, id), [&] {
    const RowPage page = work_.target.read(table, {.matches = {&change.match, 1}, .matches_key = !change.match_whole_row});
    return page.rows.empty() ? "-" : '+' + (change.match_whole_row ? page.rows[0].id : page.rows[0].values);
  });
  if (pin.starts_with('+')) return change.match_whole_row ? StoredRow{.id = pin.substr(1)} : StoredRow{.values = pin.substr(1)};
  if (!change.row_may_be_missing) work_.target.report_incomplete(table.live_name(), "the old row of a change is missing");
  return std::nullopt;
}

}  // namespace sluice::mirror
