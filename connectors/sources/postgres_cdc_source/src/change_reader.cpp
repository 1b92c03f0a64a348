// SPDX-License-Identifier: Apache-2.0
#include "change_reader.hpp"

namespace sluice::postgres {

void ChangeReader::operator()(const pgoutput::Keepalive& keepalive) {
  if (in_transaction_) return;
  advance({.lsn = keepalive.sent_lsn});
  // A server that is shutting down waits until everything it sent is confirmed.
  if (keepalive.reply_requested && outbox_.empty()) outbox_.checkpoint(state_);
}

void ChangeReader::operator()(const pgoutput::Begin& begin) {
  stamp_ = {.position = {.lsn = begin.commit_lsn}, .time_us = begin.commit_time_us, .xid = begin.xid};
  in_transaction_ = true;
}

void ChangeReader::operator()(const pgoutput::Commit& commit) {
  in_transaction_ = false;
  advance({.lsn = commit.end_lsn});
}

void ChangeReader::operator()(const pgoutput::Relation& relation) {
  Table& table = tables_[relation.oid];
  if (!catalog_.selects(relation.oid)) return;
  const TableName name{.oid = relation.oid, .schema = std::string(relation.schema), .name = std::string(relation.name)};
  std::vector<SourceColumn> columns;
  columns.reserve(relation.columns.size());
  for (const auto& column : relation.columns) {
    columns.push_back({.name = std::string(column.name), .type = column.type, .modifier = column.modifier, .key = column.identity});
  }
  if (relation.full_identity) mark_key(columns, key_columns(catalog_.sql(), relation.oid));
  table.envelope = std::make_unique<Envelope>(config_, *state_.capture, name, columns, catalog_.sql());
  const auto snapshot = state_.capture->snapshots.find(name.id(config_));
  table.is_new = snapshot == state_.capture->snapshots.end();
  table.snapshot_lsn = table.is_new ? 0 : snapshot->second.lsn;
  if (!table.is_new && snapshot->second.version != catalog_.version(relation.oid)) needs_snapshot_ = true;
}

// Returns null if the change produces no event.
const Envelope* ChangeReader::begin_change(Oid relation, std::uint64_t lsn) {
  const auto found = tables_.find(relation);
  if (found == tables_.end() || !in_transaction_) pgoutput::malformed("a change has no relation or transaction");
  const Table& table = found->second;
  // Every change takes two indexes, captured or not, so a replay numbers it the same. A key change uses both.
  stamp_.position.index += 2;
  stamp_.lsn = lsn;
  if (stamp_.position <= state_.position || stamp_.position.lsn < table.snapshot_lsn) return nullptr;
  // An unlisted table that was written before the listing has since been dropped or renamed, and cannot be read any more.
  if (config_.snapshot && table.is_new && stamp_.position.lsn >= listed_lsn_) needs_snapshot_ = true;
  return needs_snapshot_ ? nullptr : table.envelope.get();
}

void ChangeReader::operator()(const pgoutput::Change& change) {
  using Kind = pgoutput::Change::Kind;
  using Old = pgoutput::Change::Old;
  const Envelope* const envelope = begin_change(change.relation, change.lsn);
  if (envelope == nullptr) return;
  const RowFormat& format = envelope->format();
  if ((change.kind == Kind::kDelete ? change.before : change.after).size() != format.columns().size()) {
    pgoutput::malformed("a row does not match its relation");
  }
  RowImages rows{.before = change.old == Old::kNone ? nullptr : &change.before, .before_is_key = change.old == Old::kKey};
  if (change.kind == Kind::kDelete) {
    push_delete(envelope->event('d', stamp_, rows));
  } else if (rows.before != nullptr && format.key(change.before) != format.key(change.after)) {
    Stamp earlier = stamp_;
    --earlier.position.index;
    Event removal = envelope->event('d', earlier, rows);
    Event creation = envelope->event('c', stamp_, {.after = &change.after});
    removal.header = {cdc::kNewKeyHeader, creation.key.value_or("")};
    creation.header = {cdc::kOldKeyHeader, removal.key.value_or("")};
    push_delete(std::move(removal));
    outbox_.push(std::move(creation), state_);
  } else {
    rows.after = &change.after;
    outbox_.push(envelope->event(change.kind == Kind::kInsert ? 'c' : 'u', stamp_, rows), state_);
  }
  advance(stamp_.position);
}

void ChangeReader::operator()(const pgoutput::Truncate& truncate) {
  for (const Oid relation : truncate.relations) {
    const Envelope* const envelope = begin_change(relation, truncate.lsn);
    if (envelope == nullptr || !config_.truncate_events) continue;
    outbox_.push(envelope->truncate(stamp_), state_);
    advance(stamp_.position);
  }
}

void ChangeReader::push_delete(Event event) {
  Event tombstone{.destination = event.destination, .key = event.key, .timestamp_us = event.timestamp_us};
  outbox_.push(std::move(event), state_);
  if (config_.tombstones && tombstone.key) outbox_.push(std::move(tombstone), state_);
}

void ChangeReader::advance(Position position) {
  if (position <= state_.position) return;
  state_.position = position;
  if (outbox_.has_unsent()) outbox_.checkpoint(state_);
}

}  // namespace sluice::postgres
