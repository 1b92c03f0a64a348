// SPDX-License-Identifier: Apache-2.0
#include "change_reader.hpp"

#include <algorithm>

namespace sluice::postgres {
namespace {

void keep_cells(Tuple& row, const std::vector<std::size_t>& kept) {
  if (row.empty() || row.size() == kept.size()) return;
  for (std::size_t i = 0; i < kept.size(); ++i) row[i] = row[kept[i]];
  row.resize(kept.size());
}

}  // namespace

void ChangeReader::operator()(const pgoutput::Keepalive& keepalive) {
  if (in_transaction_) return;
  advance({.lsn = keepalive.sent_lsn});
  // A server that is shutting down waits until everything it sent is confirmed.
  if (keepalive.reply_requested && parts_.outbox.empty()) parts_.outbox.checkpoint(state_);
}

void ChangeReader::operator()(const pgoutput::Begin& begin) {
  advance({.lsn = begin.commit_lsn});
  if (between_transactions()) {
    parts_.tracker.advance();
  } else {
    parts_.events.resume_transaction();
  }
  stamp_ = {
      .position = {.lsn = begin.commit_lsn}, .time_us = begin.commit_time_us, .xid = begin.xid, .atomic = parts_.config.whole_transactions};
  parts_.latest.unseen.push_back({.xid = begin.xid, .commit_lsn = begin.commit_lsn});
  lag_ms_ = std::max<std::int64_t>(0, (parts_.context.wall_us() - begin.commit_time_us) / 1000);
  in_transaction_ = true;
}

void ChangeReader::operator()(const pgoutput::Commit& commit) {
  in_transaction_ = false;
  parts_.events.commit();
  advance({.lsn = commit.end_lsn});
}

void ChangeReader::operator()(const pgoutput::Relation& relation) {
  StreamedRelation streamed{.name = {.oid = relation.oid, .schema = std::string(relation.schema), .name = std::string(relation.name)},
                            .full_identity = relation.full_identity,
                            .columns = {}};
  for (const auto& column : relation.columns) {
    streamed.columns.push_back(
        {.name = std::string(column.name), .type = column.type, .modifier = column.modifier, .key = column.identity});
  }
  tables_[relation.oid] = {.relation = std::move(streamed)};
  last_relations_ = {last_relations_[1], relation.oid};
}

// Returns null if the change produces no event.
ChangeReader::Table* ChangeReader::begin_change(Oid relation, std::uint64_t lsn) {
  const auto found = tables_.find(relation);
  if (found == tables_.end() || !in_transaction_) pgoutput::malformed("a change has no relation or transaction");
  Table& table = found->second;
  // Every change takes two indexes, captured or not, so a replay numbers it the same. A key change uses both.
  stamp_.position.index += 2;
  stamp_.lsn = lsn;
  auto known = state_.table(relation);
  if (stamp_.position <= state_.position || (known && stamp_.position.lsn < known->legacy_lsn)) return nullptr;
  // Untraced columns are acceptable only until the table's snapshot begins.
  const bool expired = table.mapping && table.mapping->layout && !table.mapping->layout->column_ids && known && parts_.config.snapshot &&
                       !parts_.config.debezium.drop_in && known->step != TableState::Step::kWaiting && !known->trouble;
  if (!table.mapping || expired || table.shape != (known ? known->shape : nullptr)) {
    table.mapping = parts_.tracker.resolve(table.relation, {.xid = stamp_.xid, .commit_lsn = stamp_.position.lsn});
    known = state_.table(relation);
    table.shape = known ? known->shape : nullptr;
  }
  if (!table.mapping->layout) return nullptr;
  lags_ms_[relation] = lag_ms_;
  return &table;
}

void ChangeReader::operator()(pgoutput::Change& change) {
  using Kind = pgoutput::Change::Kind;
  Table* const table = begin_change(change.relation, change.lsn);
  // Before a partition's first change, the server describes the root and then the partition.
  const auto [root, partition] = std::exchange(last_relations_, {});
  const bool is_from_successor = root == change.relation && partition != root &&
                                 parts_.tracker.saw_partition(root, partition, {.xid = stamp_.xid, .commit_lsn = stamp_.position.lsn});
  if (table == nullptr) return;
  if ((change.kind == Kind::kDelete ? change.before : change.after).size() != table->relation.columns.size()) {
    pgoutput::malformed("a row does not match its relation");
  }
  keep_cells(change.before, table->mapping->kept);
  keep_cells(change.after, table->mapping->kept);
  if (!change.after.empty()) parts_.tracker.saw_labels(change.relation, table->mapping->enums, change.after);
  parts_.tracker.precede({.change = &change, .stamp = stamp_, .is_from_successor = is_from_successor}, *table->mapping);
  // Before the position advances, so that no stored state is past the signal without its effect.
  if (const TableName& name = table->relation.name; change.kind == Kind::kInsert) {
    if (const auto signal = debezium::Signal::of_insert(parts_.config.debezium, name.schema, name.name, change.after))
      parts_.tracker.follow(*signal);
  }
  send(*table, &change);
}

void ChangeReader::operator()(const pgoutput::Truncate& truncate) {
  last_relations_ = {};
  for (const Oid relation : truncate.relations) {
    Table* const table = begin_change(relation, truncate.lsn);
    if (table == nullptr) continue;
    parts_.tracker.saw_truncate(relation, {.xid = stamp_.xid});
    parts_.tracker.precede({.change = nullptr, .stamp = stamp_}, *table->mapping);
    send(*table, nullptr);
  }
}

// Whether to send a change that the table's next snapshot covers. Mirrors skip it, but an outbox row may be gone before the snapshot.
bool ChangeReader::send_early(const Table& table, const pgoutput::Change* change) {
  const TableLayout& layout = *table.mapping->layout;
  if (table.mapping->withheld) return false;
  if (std::ranges::none_of(layout.format.columns(), &ColumnDescription::key)) {
    // Without a key and a truncate event, the snapshot would double the rows at the consumers.
    if (!parts_.config.emits_truncates()) return false;
    if (change != nullptr && change->kind != pgoutput::Change::Kind::kInsert && change->old != pgoutput::Change::Old::kRow) return false;
  }
  if (parts_.config.is_debezium() && !state_.table(layout.name.oid)->sent_early)
    state_.update(layout.name.oid, [](TableState& t) { t.sent_early = true; });
  return true;
}

// A row whose insert has no event depends on the snapshot, which misses it if it is removed first.
void ChangeReader::watch_unsent_rows(const TableState& table, const pgoutput::Change* change, bool is_sent) {
  using Unsent = TableState::Unsent;
  const auto mark = [&](Unsent unsent) {
    if (table.unsent < unsent) state_.update(table.name.oid, [&](TableState& t) { t.unsent = unsent; });
  };
  if (change != nullptr && change->kind != pgoutput::Change::Kind::kDelete) {
    if (!is_sent && change->kind == pgoutput::Change::Kind::kInsert) mark(Unsent::kInserts);
  } else if (table.unsent != Unsent::kNothing && table.step == TableState::Step::kWaiting) {
    parts_.events.lose_unsent_rows(table.name);
  } else if (table.unsent != Unsent::kNothing) {
    mark(Unsent::kInsertsAndRemovals);
  }
}

void ChangeReader::send(Table& table, const pgoutput::Change* change) {
  TableLayout& layout = *table.mapping->layout;
  const bool held_back = parts_.snapshots.intercept(layout.name.oid, change, stamp_, layout);
  const auto known = state_.table(layout.name.oid);
  const bool is_covered = known && known->step == TableState::Step::kWaiting && known->drops;
  const bool is_sent = !held_back && (!is_covered || send_early(table, change));
  if (known && known->step != TableState::Step::kStreaming && known->shape->key.empty()) watch_unsent_rows(*known, change, is_sent);
  if (!is_sent) return advance(stamp_.position);
  const bool needs_identity = change != nullptr && change->kind != pgoutput::Change::Kind::kInsert;
  if (table.mapping->withheld) {
    parts_.events.marker(layout, cdc::Marker::Kind::kSchema, stamp_);
  } else if (change == nullptr) {
    parts_.events.truncate(layout, stamp_);
  } else if (needs_identity && layout.column_ids && change->old != pgoutput::Change::Old::kRow &&
             std::ranges::none_of(layout.format.columns(), &ColumnDescription::key)) {
    parts_.events.report(layout.name, "postgres.replica_identity", "a change did not identify its row",
                         "Give the table a primary key or REPLICA IDENTITY FULL.");
  } else {
    parts_.events.change(layout, *change, stamp_);
  }
  advance(stamp_.position);
}

void ChangeReader::advance(Position position) {
  if (position <= state_.position) return;
  state_.position = position;
  if (parts_.outbox.has_unsent()) parts_.outbox.checkpoint(state_);
}

}  // namespace sluice::postgres
