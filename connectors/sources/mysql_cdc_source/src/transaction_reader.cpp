// SPDX-License-Identifier: Apache-2.0
#include "transaction_reader.hpp"

#include <fmt/format.h>

namespace sluice::mysql_cdc {
namespace {

// DROP DATABASE needs one for each table.
constexpr std::int64_t kIndexesPerStatement = 1 << 20;

// The server writes these statements itself, as XA COMMIT X'61',X'',1.
std::string xid_of(std::string_view statement) {
  take_until(statement, ' ');
  take_until(statement, ' ');
  return std::string(take_until(statement, ' '));
}

}  // namespace

bool TransactionReader::step() {
  try {
    const std::optional<BinlogEvent> event = replay_ ? replay_->next() : stream_.next();
    if (!event && replay_) throw ConnectorError("mysql.connection", "the server ended the stream of a prepared transaction");
    if (!event) return false;
    if (const auto* const moved = std::get_if<LocationEvent>(&event->content); moved != nullptr && !replay_) {
      stamp_.file = moved->file;
      location_ = std::max(location_, Location::of(moved->file, moved->offset));
      return true;
    }
    // The offset wraps at 4 GiB, but the server starts a new file right after such a transaction.
    if (!replay_) location_.offset = std::max<std::uint64_t>(location_.offset, event->end);
    handle(*event);
    return true;
  } catch (const Undecodable& error) {
    throw FatalError("mysql.binlog",
                     fmt::format("cannot decode the binary log event near {}:{}: {}", stamp_.file, location_.offset, error.what()),
                     {.hint = "To skip it and read every table again, raise `generation` and remove `start_position`."});
  }
}

void TransactionReader::handle(const BinlogEvent& event) {
  const BinlogEvent::Content& content = event.content;
  if (const auto* const gtid = std::get_if<GtidEvent>(&content)) return begin(event, *gtid);
  if (std::holds_alternative<FormatEvent>(content) && event.start != 0 && !replay_) begin_file(event);
  if (skips_) return;
  if (std::holds_alternative<IncidentEvent>(content)) {
    tracker_.reread_all("the server could not log a change");
    if (open_) commit();
    return;
  }
  if (std::holds_alternative<OtherEvent>(content) || std::holds_alternative<FormatEvent>(content)) return;
  if (!open_) throw Undecodable("it belongs to no transaction");
  if (const auto* const rows = std::get_if<RowsEvent>(&content); rows != nullptr && !open_->begin.is_xa) {
    stamp_.offset = event.start;
    rows_.read(*rows, stamp_, replay_ != nullptr);
    for (const TableName& table : parts_.history.take_unconfirmed())
      tracker_.reread(table, "the catalog may have lost a character of an ENUM or SET label; binlog_row_metadata = FULL avoids this");
  }
  if (const auto* const map = std::get_if<TableMapHeader>(&content)) rows_.map(*map);
  if (const auto* const text = std::get_if<QueryEvent>(&content)) query(*text);
  if (const auto* const prepared = std::get_if<PrepareEvent>(&content)) prepare(*prepared);
  if (std::holds_alternative<CommitEvent>(content)) commit();
}

// A file position moves to each new file at once, because the server may purge the old one.
void TransactionReader::begin_file(const BinlogEvent& event) {
  skips_ = false;
  const bool moves = state_.position->offset != 0 && !open_ && stamp_.file != state_.position->last.file;
  if (!moves && !state_.position->last.file.empty()) return;
  auto position = std::make_shared<Position>(*state_.position);
  position->last = {stamp_.file, event.start, check_of(event)};
  if (moves) position->offset = event.start;
  state_.position = std::move(position);
  if (moves) parts_.progress.checkpoint(/*force=*/true);
}

void TransactionReader::abandon_interrupted() {
  if (open_ || state_.index == 0) return;
  tracker_.reread_all("the server did not continue an interrupted transaction", TableTracker::Cause::kMigration);
  auto position = std::make_shared<Position>(*state_.position);
  position->commit += 2;
  events_.resume_transaction();
  events_.commit({.commit = position->commit});
  state_.position = std::move(position);
  state_.index = 0;
}

void TransactionReader::begin(const BinlogEvent& event, const GtidEvent& gtid) {
  const Bookmark& last = state_.position->last;
  skips_ = state_.position->offset != 0 &&
           ((last.offset == event.start && last.file == stamp_.file) || state_.position->gtids.contains(gtid.gtid));
  if (skips_) return;
  if (open_) {
    rows_.undo("a transaction has no end in the binary log");
    commit();
  }
  stamp_.gtid = gtid.gtid.text();
  // A server that lost the transaction in a crash gives its GTID to another.
  std::string identity =
      fmt::format("{}/{}", stamp_.gtid.empty() ? fmt::format("{}:{}", stamp_.file, event.start) : stamp_.gtid, check_of(event));
  if (state_.position->open != identity) abandon_interrupted();
  if (state_.index != 0) events_.resume_transaction();
  auto position = std::make_shared<Position>(*state_.position);
  position->open = std::move(identity);
  stamp_.commit = position->commit + 2;
  stamp_.index = 0;
  stamp_.time_us = gtid.commit_time_us;
  stamp_.atomic = parts_.settings.whole_transactions;
  stamp_.server_id = event.server_id;
  stamp_.thread = 0;
  state_.position = std::move(position);
  open_ = {gtid, {stamp_.file, event.end == location_.offset ? event.start : 0, check_of(event)}};
  parts_.history.begin_transaction(open_->bookmark.offset != 0 ? open_->bookmark : state_.position->last);
  rows_.begin_transaction();
}

void TransactionReader::query(const QueryEvent& event) {
  const std::string_view text = event.text;
  stamp_.thread = event.thread;
  if (text == "BEGIN" || text.starts_with("XA START")) {
    open_->begin.opens = true;
    open_->begin.is_xa = text != "BEGIN" && !replay_;
  } else if (text.starts_with("XA END")) {
    open_->xid = xid_of(text);
  } else if (text.starts_with("XA COMMIT") || text.starts_with("XA ROLLBACK")) {
    complete_xa(xid_of(text), text.starts_with("XA COMMIT"));
  } else if (text == "ROLLBACK" || text.starts_with("ROLLBACK TO")) {
    // The server keeps rolled-back rows in the log if the transaction has also changed a table without transactions.
    if (!open_->begin.is_xa) rows_.undo("the binary log has rows that were rolled back");
    if (text == "ROLLBACK") commit();
  } else {
    if (text != "COMMIT" && !text.starts_with("SAVEPOINT ") && !open_->begin.is_void) statement(event);
    if (text == "COMMIT" || !open_->begin.opens) commit();
  }
}

void TransactionReader::statement(const QueryEvent& event) {
  if (open_->begin.is_xa) return;
  Stamp stamp = stamp_;
  stamp_.index += kIndexesPerStatement;
  if (stamp_.index <= state_.index) return;
  for (Effect& effect : logged_effects(parts_.server, event)) {
    if (effect.kind == Effect::Kind::kWrite && effect.databases.empty()) {
      for (const std::string_view database : event.databases) effect.databases.push_back(parts_.server.fold(std::string(database)));
    }
    const bool may_truncate = event.may_be_temporary && effect.kind == Effect::Kind::kTruncate;
    if (may_truncate || (event.may_be_temporary && effect.kind == Effect::Kind::kAlter)) {
      effect.kind = Effect::Kind::kAlter;
      effect.rewrite = "a statement named it, or a temporary table of the same name";
      effect.is_opaque = true;
    }
    effect.is_opaque = effect.is_opaque || event.failed;
    parts_.history.forget(effect);
    tracker_.apply(effect, stamp);
    if (may_truncate) tracker_.follow_unlogged(effect.table, effect.rewrite);
    if (event.failed) tracker_.reread(effect.table, "a statement failed halfway", TableTracker::Cause::kMigration);
  }
  state_.index = stamp_.index;
}

void TransactionReader::prepare(const PrepareEvent& event) {
  if (replay_) return commit();
  if (event.commits) return replay(open_->bookmark);
  state_.edit().prepared[std::exchange(open_->xid, {})] = open_->bookmark;
  commit();
}

void TransactionReader::complete_xa(const std::string& xid, bool commits) {
  open_->xid = xid;
  if (!commits) return commit();
  parts_.server.saw_xa_commit(xid);
  const auto prepared = state_.capture->prepared.find(xid);
  if (prepared != state_.capture->prepared.end()) return replay(prepared->second);
  tracker_.reread_all("an XA transaction was prepared before the capture began");
  commit();
}

void TransactionReader::replay(const Bookmark& prepared) {
  open_->begin.is_xa = false;
  open_->begin.opens = true;
  replay_ = BinlogReplay::open(parts_.server, prepared);
  if (replay_) return;
  tracker_.reread_all("the rows of an XA transaction are not in the server's binary log");
  commit();
}

void TransactionReader::commit() {
  events_.commit(stamp_);
  if (state_.capture->prepared.contains(open_->xid)) state_.edit().prepared.erase(open_->xid);
  auto position = std::make_shared<Position>(Position{.gtids = state_.position->gtids,
                                                      .commit = stamp_.commit,
                                                      .last = open_->bookmark.offset != 0 ? open_->bookmark : state_.position->last});
  position->gtids.add(open_->begin.gtid);
  if (state_.position->offset != 0 || open_->begin.gtid.is_anonymous())
    position->offset = std::max(position->last.offset, open_->bookmark.offset != 0 ? 0 : state_.position->offset);
  state_.position = std::move(position);
  state_.index = 0;
  open_.reset();
  replay_.reset();
  parts_.progress.checkpoint();
}

}  // namespace sluice::mysql_cdc
