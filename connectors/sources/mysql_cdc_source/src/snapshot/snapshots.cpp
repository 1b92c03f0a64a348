// SPDX-License-Identifier: Apache-2.0
#include "snapshot/snapshots.hpp"

#include <fmt/format.h>
#include <mysqld_error.h>

#include "connectors/lib/cdc/snapshot_reason.hpp"
#include "connectors/lib/net/waiting.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kOverlaidBytesMax = 32U << 20U;
constexpr std::size_t kKeysPerChunk = 100;
constexpr std::uint64_t kOneReadRowsMax = 1'000'000;  // the stream pauses for them
constexpr unsigned kLockNowaitError = 3572;           // MySQL's; MariaDB reports a timeout
constexpr Duration kCommitWait{1'000};
constexpr Duration kFirstRetryDelay{100};
constexpr int kRetryDoublingsMax = 7;
constexpr std::uint64_t kRestPerReadTime = 10;

}  // namespace

// Tables take turns, so a small one does not wait for a large one.
std::optional<Snapshots::Read> Snapshots::choose() {
  const std::uint64_t revisions = state_.capture->revision + parts_.progress.stored.capture->revision + parts_.definitions.revision();
  if (revisions == idle_revisions_ && (idle_until_ns_ == UINT64_MAX || parts_.context.monotonic_ns() < idle_until_ns_)) return std::nullopt;
  is_paused_ = parts_.context.monotonic_ns() < throttle_.next_read_ns();
  if (is_paused_) return std::nullopt;
  idle_until_ns_ = UINT64_MAX;
  idle_revisions_ = 0;
  const auto& tables = state_.capture->tables;
  auto next = tables.upper_bound(last_served_);
  for (std::size_t left = tables.size(); left > 0; --left, ++next) {
    if (next == tables.end()) next = tables.begin();
    const TableState& known = *next->second;
    const Definitions::Pointer table = known.in_snapshot() || !known.keys.empty() ? parts_.definitions.current(known.name) : nullptr;
    if (!table || table->blocked || table->unreadable || !tracker_.may_read(known.name)) continue;
    if (const std::uint64_t due = history_[known.name].retry_at_ns; parts_.context.monotonic_ns() < due) {
      idle_until_ns_ = std::min(idle_until_ns_, due);
      continue;
    }
    if (known.step == Step::kWaiting && waits_for_ancestor(known.name)) continue;
    Layout layout = Layout::of(known, table->columns, parts_.selection);
    if (layout.blocked) continue;
    last_served_ = known.name;
    const auto kind = kind_of(known, *table);
    return Read{.kind = kind,
                .table = table,
                .attempt = tracker_.attempt(known.name),
                .layout = std::move(layout),
                .chunk = Chunk(kind == Read::Kind::kKeys)};
  }
  idle_revisions_ = revisions;
  sql_.reset();
  guard_.reset();
  return std::nullopt;
}

Snapshots::Read::Kind Snapshots::kind_of(const TableState& known, const Definition& table) {
  if (!known.in_snapshot()) return Read::Kind::kKeys;
  const bool prefers_one_read = known.step == Step::kWaiting && history_[known.name].prefers_one_read &&
                                table.rows_estimate <= kOneReadRowsMax && parts_.settings.snapshot_rows_per_second == 0;
  return table.key_index.empty() || prefers_one_read ? Read::Kind::kWhole : Read::Kind::kRange;
}

// A cascade through another table can be sent only once consumers have all rows of that table.
bool Snapshots::waits_for_ancestor(const TableName& table) {
  if (!parts_.settings.emits_bulk_changes() || !parts_.settings.whole_transactions) return false;
  const KeyGraph& graph = tracker_.keys().graph();
  return std::ranges::any_of(graph.ancestors(table), [&](const TableName& ancestor) {
    const auto known = state_.table(ancestor);
    return known && known->in_snapshot() && !graph.keys_of(ancestor).empty() && is_readable(ancestor) &&
           !graph.ancestors(ancestor).contains(table);
  });
}

bool Snapshots::is_readable(const TableName& table) const {
  const auto entry = parts_.definitions.entries().find(table);
  const Definitions::Pointer latest = entry == parts_.definitions.entries().end() ? nullptr : entry->second.latest;
  return latest && latest->is_table && !latest->blocked && !latest->unreadable && failure(table) == nullptr &&
         !Layout::of(*state_.table(table), latest->columns, parts_.selection).blocked;
}

bool Snapshots::is_valid(const Read& read) {
  return (read.sending || parts_.definitions.current(read.table->name) == read.table) && tracker_.attempt(read.table->name) == read.attempt;
}

void Snapshots::abandon() {
  // Another attempt at once could keep the stream from advancing.
  if (read_->kind == Read::Kind::kWhole)
    return fail({.text = "a migration, cascade or XA transaction invalidated its read",
                 .hint = "The connector retries. A primary key avoids this."});
  read_.reset();
}

bool Snapshots::step(Location location) {
  if (read_ && !is_valid(*read_)) abandon();
  const bool starts = !read_;
  if (starts) read_ = choose();
  if (!read_ || (!starts && location < read_->horizon)) return false;
  const bool is_whole = read_->kind == Read::Kind::kWhole;
  try {
    if (starts) {
      if (!sql_) connect();
      await_commits(location);
      if (is_whole) {
        open_whole(*read_);
      } else if (!history_[read_->table->name].needs_lock) {
        read_chunk(*read_);
      } else if (!lock_chunk(*read_)) {
        read_.reset();
      }
      return true;
    }
    if (is_whole && send_block(*read_)) return true;
  } catch (const ConnectorError& error) {
    fail(error.outcome());
    return true;
  }
  const bool has_more = !is_whole && send_part(*read_);
  history_[read_->table->name].failures = 0;
  if (!read_->parts.empty()) return true;
  history_[read_->table->name].needs_lock = read_->saw_cascade;
  if (read_->kind != Read::Kind::kKeys && !has_more) finish(*read_);
  read_.reset();
  return true;
}

void Snapshots::fail(const Outcome& error) {
  events_.end_rows();
  const TableName name = read_->table->name;
  History& history = history_[name];
  if (history.failures > 0) parts_.context.log(LogLevel::kWarn, fmt::format("cannot read table {}: {}", name.sql(), error.text));
  history.failure = error;
  history.needs_lock = history.prefers_one_read = false;
  history.retry_at_ns = net::deadline_after(parts_.context, kFirstRetryDelay * (1 << std::min(history.failures++, kRetryDoublingsMax)));
  if (read_->sending || read_->kind == Read::Kind::kKeys) tracker_.reread(name, "a read failed", TableTracker::Cause::kRequest);
  parts_.definitions.invalidate(name);
  read_.reset();
  sql_.reset();
}

void Snapshots::connect() {
  sql_ = parts_.server.connect();
  // The server's default may be READ UNCOMMITTED.
  sql_->query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ");
}

void Snapshots::await_commits(Location location) {
  if (committed_ == location) return;
  const Context& context = parts_.context;
  const std::uint64_t deadline = net::deadline_after(context, kCommitWait);
  while (!parts_.server.has_committed(*state_.position)) {
    if (context.monotonic_ns() > deadline) {
      throw ConnectorError("mysql.snapshot", "the server has logged a transaction that it has not committed yet",
                           {.hint = "The connector retries. Check that the semi-synchronous replicas respond."});
    }
    context.wait_until_ns(net::deadline_after(context, Duration(1)));
  }
  committed_ = location;
}

// The read never waits for a lock, so it cannot make another transaction the victim of a deadlock. The timeouts free the locks if this
// process stalls.
bool Snapshots::lock_chunk(Read& read) {
  History& history = history_[read.table->name];
  read.exact = read.locked = true;
  sql_->query("SET @wait = @@wait_timeout, @write = @@net_write_timeout, wait_timeout = 10, net_write_timeout = 10");
  sql_->query("START TRANSACTION READ ONLY");
  bool is_read = true;
  try {
    read_chunk(read);
  } catch (const mysql::ServerError& error) {
    if (error.number() != kLockNowaitError && error.number() != ER_LOCK_WAIT_TIMEOUT) throw;
    // A read without locks may succeed while a long transaction has a row.
    history.needs_lock = is_read = false;
    sql_.reset();
  }
  history.locked_rows = std::clamp<std::size_t>(is_read ? 2 * history.locked_rows : history.locked_rows / 2, 1, kLockedRowsMax);
  if (sql_) sql_->query("COMMIT");
  if (sql_) sql_->query("SET wait_timeout = @wait, net_write_timeout = @write");
  return is_read;
}

void Snapshots::read_chunk(Read& read) {
  const auto known = state_.table(read.table->name);
  const TableQuery query(*sql_, *read.table, read.layout);
  History& history = history_[known->name];
  const auto allowed = static_cast<std::size_t>(throttle_.limit(parts_.settings.snapshot_chunk_rows));
  const std::size_t limit = history.size.rows(read.locked ? std::min(allowed, history.locked_rows) : allowed);
  const std::size_t chunks = read.locked || parts_.settings.snapshot_rows_per_second != 0 ? 1 : history.size.chunks(limit);
  if (read.kind == Read::Kind::kKeys) read.keys = std::min(kKeysPerChunk, known->keys.size());
  // The extra row tells whether the table ends with the last chunk.
  mysql::Statements statements = read.keys > 0 ? mysql::Statements{query.rows_with(std::span(known->keys).first(read.keys))}
                                               : query.chunks_after(known->cursor, chunks, limit, limit + 1);
  if (read.locked) statements.back() += sql_->is_mariadb() ? " LOCK IN SHARE MODE NOWAIT" : " FOR SHARE NOWAIT";
  const std::size_t selects = statements.size();
  statements.emplace_back(parts_.server.log_status_statement());
  sql_->open_cursors(statements);
  bool is_complete = true;
  for (std::size_t i = 0; is_complete && i < selects; ++i) {
    if (i > 0) sql_->open_cursor(statements[i]);
    is_complete = read_part(read, query, read.keys > 0 ? SIZE_MAX : limit, /*is_last=*/i + 1 == selects);
  }
  read.bytes_read = read.chunk.bytes();
  if (!is_complete && read.keys > 0) throw ConnectorError("mysql.snapshot", "the rows are too large to read together");
  read.horizon = is_complete ? read_horizon() : parts_.server.log_end();
  throttle_.count(std::ssize(read.chunk.rows()), parts_.context.monotonic_ns());
  if (!is_complete) sql_.reset();
  if (!read.parts.back().cursor.empty()) history.size.observe(read.chunk.rows().size(), read.chunk.bytes());
  // Consumers forget the changes so far, and the read has seen them all.
  if (known->step == Step::kWaiting) begin(read);
}

bool Snapshots::read_part(Read& read, const TableQuery& query, std::size_t limit, bool is_last) {
  Row row;
  std::size_t count = 0;
  Connection::Values values = sql_->next_row();
  for (; !values.empty() && count < limit && read.chunk.bytes() < cdc::ChunkSize::kRequestBytesMax; values = sql_->next_row(), ++count) {
    query.convert(values, row);
    read.chunk.add(row);
  }
  const bool has_more = !values.empty();
  // An empty query adds no part, so that the table's last row is in its last part.
  if (cdc::Tuple last; count > 0) {
    row.read(last);
    read.parts.push_back({.end = read.chunk.rows().size(), .cursor = read.layout.key_values(last)});
  }
  if (has_more) return is_last && count == limit && sql_->next_row().empty();
  if (is_last) (read.parts.empty() ? read.parts.emplace_back() : read.parts.back()).cursor.clear();
  return true;
}

// The main connection explains a failure better.
Location Snapshots::read_horizon() {
  std::optional<Location> end;
  try {
    sql_->stream(parts_.server.log_status_statement(), [&](Connection::Values values) {
      const auto offset = values.size() > 1 ? parse_number(values[1].value_or("")) : std::nullopt;
      if (offset) end = Location::of(values[0].value_or(""), *offset);
    });
  } catch (const mysql::ServerError&) {
    end.reset();
  }
  return end ? *end : parts_.server.log_end();
}

std::unique_ptr<Connection> Snapshots::lock_table(const TableName& table) {
  const auto failure = [&](const mysql::ServerError& error, bool lacks_grant) {
    return ConnectorError(
        "mysql.snapshot", fmt::format("a busy table without a usable key needs a brief read lock: {}", error.what()),
        {.hint = lacks_grant ? fmt::format("Run GRANT LOCK TABLES ON {}.* TO {}.", quote_name(table.database), parts_.server.account())
                             : "The connector retries. End the long transactions that write the table."});
  };
  std::unique_ptr<Connection> lock = parts_.server.connect();
  try {
    lock->query(fmt::format("LOCK TABLES {} READ", table.sql()));
    return lock;
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_DBACCESS_DENIED_ERROR || !may_lock_server_) throw failure(error, error.number() != ER_LOCK_WAIT_TIMEOUT);
  }
  try {
    lock->query("FLUSH TABLES WITH READ LOCK");
  } catch (const mysql::ServerError& error) {
    // A flush that times out behind a long query blocks that query's tables until it ends, so it is not retried.
    may_lock_server_ = false;
    throw failure(error, /*lacks_grant=*/true);
  }
  return lock;
}

// Without a lock, MySQL cannot tell which of the last transactions the read sees. That matters only if one of them changes the table.
void Snapshots::open_whole(Read& read) {
  read.exact = read.locked = history_[read.table->name].needs_lock;
  std::unique_ptr<Connection> lock = read.locked ? lock_table(read.table->name) : nullptr;
  const bool has_position = !read.locked && sql_->is_mariadb() && read.table->is_innodb;
  const std::string select = TableQuery(*sql_, *read.table, read.layout).all_rows();
  if (has_position) {
    // The snapshot covers rows only. A migration after its position would still change what the names of the table and its columns mean.
    lock = guard_ ? std::move(guard_) : parts_.server.connect();
    lock->query_together({"START TRANSACTION READ ONLY", select + " LIMIT 0"});
  }
  sql_->query("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY");
  if (has_position) read.horizon = location_of(snapshot_end(*sql_));
  // The transaction's metadata lock keeps migrations away from here on.
  sql_->query(select + " LIMIT 0");
  if (has_position && location_of(snapshot_end(*sql_)) == read.horizon) read.exact = true;
  if (has_position) {
    lock->query("COMMIT");
    guard_ = std::move(lock);
  }
  // HIGH_PRIORITY passes the writers of a MyISAM table that wait for the lock.
  sql_->open_cursor(std::string(select).insert(select.find(' '), " HIGH_PRIORITY"));
  if (read.locked || !read.exact) read.horizon = parts_.server.log_end();
}

void Snapshots::observe(const TableName& table, const cdc::Tuple* before, const cdc::Tuple* after, bool is_xa) {
  if (!read_ || read_->table->name != table) return;
  if (!is_valid(*read_) || read_->chunk.bytes() > read_->bytes_read + kOverlaidBytesMax) return abandon();
  if (read_->kind != Read::Kind::kWhole && !read_->exact) return read_->chunk.apply(read_->layout, before, after);
  if (!read_->exact || is_xa) retry_with_lock();
}

void Snapshots::observe_cascade(const TableName& table, bool is_xa) {
  if (!read_ || read_->table->name != table) return;
  read_->saw_cascade = true;
  if (!read_->exact || is_xa) retry_with_lock();
}

void Snapshots::retry_with_lock() {
  if (std::exchange(history_[read_->table->name].needs_lock, true)) return abandon();
  if (read_->kind == Read::Kind::kWhole) sql_.reset();
  read_.reset();
}

void Snapshots::begin(Read& read) {
  const Stamp stamp = events_.next_stamp();
  parts_.context.log(LogLevel::kInfo, "reading the snapshot of " + read.table->name.sql());
  history_[read.table->name].began_at_ns = parts_.context.monotonic_ns();
  state_.update(read.table->name, [&](TableState& t) {
    const bool is_exact = !read.layout.key.empty() && !t.trouble && t.reason == cdc::kRequestedReason;
    t.losses.begin_snapshot(parts_.settings, t.reload ? !is_exact : read.layout.key.empty() && t.version != 0);
    t.step = Step::kReading;
    t.version = stamp.commit;
    t.marks_end = parts_.settings.marks_ends();
    t.untraced = false;
    t.trouble = {};
  });
  tracker_.keys().watch(read.table->name);
  events_.truncate(read.layout, stamp, /*begins_snapshot=*/true);
}

bool Snapshots::send_part(Read& read) {
  const Part part = std::move(read.parts.front());
  read.parts.pop_front();
  const auto known = state_.table(read.table->name);
  cdc::Tuple values(read.layout.columns.size());
  // Deletes come first, because a key can equal another that is spelled differently.
  for (const Key& key : std::span(known->keys).first(read.keys)) {
    if (read.chunk.has(read.layout, key)) continue;
    for (std::size_t i = 0; i < read.layout.key.size(); ++i)
      values[read.layout.key[i]] = {.kind = cdc::Cell::Kind::kText, .text = key.at(i)};
    events_.absent_row(read.layout, values);
  }
  const bool ends_table = read.keys == 0 && part.cursor.empty();
  // A change can add rows to a read of keys.
  const std::size_t end = read.keys > 0 ? read.chunk.rows().size() : part.end;
  const auto rows = std::span(read.chunk.rows()).first(end).subspan(std::exchange(read.sent, end));
  auto rows_left = std::ranges::count_if(rows, [](const std::optional<Row>& row) { return row.has_value(); });
  for (const std::optional<Row>& row : rows) {
    if (!row) continue;
    row->read(values);
    tracker_.keys().observe(read.layout, values);
    events_.row(read.layout, values, --rows_left == 0 && ends_table ? last_row_of(known->name) : cdc::LastRow::kNo);
  }
  events_.end_rows();
  state_.update(known->name, [&](TableState& t) {
    t.keys.erase(t.keys.begin(), t.keys.begin() + static_cast<std::ptrdiff_t>(read.keys));
    t.cursor = part.cursor;
    if (read.keys == 0) t.rows += std::ssize(rows);
  });
  return !part.cursor.empty();
}

bool Snapshots::send_block(Read& read) {
  const TableQuery query(*sql_, *read.table, read.layout);
  const auto read_next = [&] {
    const Connection::Values next = sql_->next_row();
    read.has_next = !next.empty();
    if (read.has_next) return query.convert(next, read.next);
    sql_->query("COMMIT");
  };
  if (!std::exchange(read.sending, true)) {
    begin(read);
    read_next();
  }
  Row row;
  cdc::Tuple values;
  std::int64_t count = 0;
  for (std::size_t bytes = 0; read.has_next && bytes < cdc::ChunkSize::kChunkBytesAim && count < parts_.settings.snapshot_chunk_rows;
       ++count) {
    std::swap(row, read.next);
    read_next();
    bytes += row.bytes();
    row.read(values);
    tracker_.keys().observe(read.layout, values);
    events_.row(read.layout, values, read.has_next ? cdc::LastRow::kNo : last_row_of(read.table->name));
  }
  events_.end_rows();
  state_.update(read.table->name, [&](TableState& t) { t.rows += count; });
  // The stream pauses during this read, so the next one waits instead.
  throttle_.count(count, parts_.context.monotonic_ns());
  return read.has_next;
}

// An empty table has no row that could carry the mark, so it must not count as unfinished.
cdc::LastRow Snapshots::last_row_of(const TableName& table) {
  if (!parts_.settings.is_debezium()) return cdc::LastRow::kNo;
  try {
    for (const auto& [name, other] : state_.capture->tables) {
      if (name == table || !other->in_snapshot() || (!is_readable(name) && failure(name) == nullptr)) continue;
      if (!sql_) connect();
      if (other->rows > 0 || !sql_->query(fmt::format("SELECT 1 FROM {} LIMIT 1", name.sql())).empty()) return cdc::LastRow::kOfTable;
    }
  } catch (const ConnectorError&) {
    sql_.reset();
    return cdc::LastRow::kOfTable;
  }
  return cdc::LastRow::kOfAllTables;
}

void Snapshots::finish(Read& read) {
  const auto known = state_.table(read.table->name);
  parts_.context.log(LogLevel::kInfo, fmt::format("the snapshot of {} is complete: {} rows", known->name.sql(), known->rows));
  events_.end_snapshot(read.layout);
  state_.update(known->name, [](TableState& t) {
    t.step = Step::kStreaming;
    t.reload = t.marks_end = false;
    t.reason.clear();
    t.rows = 0;
  });
  History& history = history_[known->name];
  const std::uint64_t now = parts_.context.monotonic_ns();
  history = {.prefers_one_read = history.prefers_one_read && known->trouble,
             .rests_until_ns = history.began_at_ns == 0 ? now : now + (kRestPerReadTime * (now - history.began_at_ns))};
}

void Snapshots::repeat_cascaded(bool at_once) {
  if (parts_.settings.cascades != CascadePolicy::kSnapshot) return;
  const auto capture = state_.capture;
  for (const auto& [name, table] : capture->tables) {
    if (table->trouble.code != kCascadeCode || table->in_snapshot()) continue;
    if (!at_once && parts_.context.monotonic_ns() < history_[name].rests_until_ns) continue;
    tracker_.reread(name, "a foreign key may have cascaded changes to it");
  }
}

const Outcome* Snapshots::failure(const TableName& table) const {
  const auto found = history_.find(table);
  return found == history_.end() || found->second.failures < 2 ? nullptr : &found->second.failure;
}

}  // namespace sluice::mysql_cdc
