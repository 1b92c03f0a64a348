// SPDX-License-Identifier: Apache-2.0
#include "snapshot/table_snapshot.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "connectors/lib/cdc/snapshot_reason.hpp"

namespace sluice::postgres {
namespace {

using SnapshotStep = TableState::Step;
using Overlaid = RecentChanges::Overlay::Result;

constexpr std::size_t kKeysPerChunk = 100;
constexpr std::size_t kRecentBytesTotal = 64U << 20U;
constexpr Duration kInvisibleRetry{50};

// One table's share, because `jobs` tables are read at a time.
std::size_t recent_bytes_max(const CdcConfig& config) {
  return kRecentBytesTotal / std::max<std::size_t>(static_cast<std::size_t>(config.jobs), 2);
}

}  // namespace

TableSnapshot::TableSnapshot(const Parts& parts, std::shared_ptr<const TableDefinition> table, TableLayout layout, bool exclusive)
    : parts_(parts),
      table_(std::move(table)),
      oid_(table_->name.oid),
      key_(key_positions(*table_)),
      revision_(parts.tracker.required_revision(oid_)),
      exclusive_(exclusive),
      layout_(std::move(layout)),
      required_(parts.state.latest->unseen),
      size_(static_cast<std::size_t>(parts.config.snapshot_chunk_rows)) {
  if (stored().step == SnapshotStep::kStreaming) return;
  parts_.context.log(LogLevel::kInfo, fmt::format("reading the snapshot of {}{}", table_->name.sql(),
                                                  stored().rows == 0 ? "" : fmt::format(", resuming after {} rows", stored().rows)));
}

bool TableSnapshot::is_current() const {
  const auto now = parts_.state.table(oid_) ? parts_.tracker.definition(oid_) : nullptr;
  return now && parts_.tracker.required_revision(oid_) == revision_ && now->shape.signature == table_->shape.signature &&
         now->shape.columns == table_->shape.columns && now->name == table_->name;
}

bool TableSnapshot::pauses_stream() const {
  return key_.empty() && stored().step == SnapshotStep::kReading && (exclusive_ || recent_.bytes() >= recent_bytes_max(parts_.config) / 2);
}

// The stream must not wait for the limit.
bool TableSnapshot::is_throttled() const {
  return stored().step == SnapshotStep::kReading && !pauses_stream() && parts_.context.monotonic_ns() < parts_.throttle.next_read_ns();
}

bool TableSnapshot::intercept(const pgoutput::Change* change, const Stamp& stamp) {
  const Transaction transaction{.xid = stamp.xid, .commit_lsn = stamp.position.lsn};
  const bool holds_back = key_.empty() && stored().step == SnapshotStep::kReading;
  if (overflowed_ || (visibility_ && visibility_->sees(transaction))) return holds_back;
  if (!required_.empty() && required_.back().xid == transaction.xid) return false;
  recent_.add(change, stamp);
  if (recent_.bytes() < recent_bytes_max(parts_.config)) return holds_back;
  recent_ = {};
  overflowed_ = holds_back;
  if (!holds_back) start_over_from_cursor();
  return holds_back;
}

void TableSnapshot::start_over_from_cursor() {
  abandon_chunks();
  recent_ = {};
  required_ = parts_.state.latest->unseen;
}

void TableSnapshot::abandon_chunks() {
  for (const auto& chunk : chunks_) chunk->abandon();
  chunks_.clear();
  visibility_.reset();
}

void TableSnapshot::begin() {
  // Consumers forget the changes so far, so the chunks must see them all.
  if (!key_.empty()) start_over_from_cursor();
  parts_.state.update(oid_, [&](TableState& t) {
    const bool is_exact = !key_.empty() && !t.trouble && t.reason == cdc::kRequestedReason;
    t.losses.begin_snapshot(parts_.config, t.reload ? !is_exact || t.drops : t.version != 0);
    t.step = SnapshotStep::kReading;
    t.marks_end = parts_.config.marks_ends();
    t.drops = t.sent_early = false;
    t.version = parts_.state.position.lsn;
    t.trouble = {};
    // Only a truncate event removes the rows of a lost partition.
    if (t.omitted != TableState::Omitted::kPartition || parts_.config.emits_truncates()) t.omitted = TableState::Omitted::kNothing;
  });
  parts_.events.begin_snapshot(layout_);
}

void TableSnapshot::finish() {
  const TableState& before = stored();
  if (before.step == SnapshotStep::kStreaming) return;
  parts_.context.log(LogLevel::kInfo, fmt::format("the snapshot of {} is complete: {} rows", table_->name.sql(), before.rows));
  parts_.events.end_snapshot(layout_);
  parts_.state.update(oid_, [](TableState& t) {
    t.step = SnapshotStep::kStreaming;
    t.reload = t.marks_end = t.swapped = t.repeats = false;
    t.unsent = TableState::Unsent::kNothing;
    t.reason.clear();
    t.cursor.clear();
    t.rows = 0;
  });
}

// Each chunk starts after the one before has its snapshot, so a later chunk sees everything that an earlier one saw.
void TableSnapshot::submit_next() {
  const TableState& table = stored();
  auto next = std::make_shared<Chunk>();
  next->after = table.cursor;
  bool ranges_remain = table.step == SnapshotStep::kReading;
  bool reads_keys = false;
  for (const auto& chunk : chunks_) {
    const std::scoped_lock lock(chunk->mutex);
    if (!chunk->visibility || chunk->cut_short || chunk->kind == Chunk::Kind::kTable) return;
    key_types_ = chunk->key_types;
    reads_keys = reads_keys || chunk->kind == Chunk::Kind::kKeys;
    if (chunk->kind != Chunk::Kind::kRange) continue;
    next->after = chunk->last;
    ranges_remain = !chunk->last.empty();
  }
  if (key_.empty()) {
    next->kind = Chunk::Kind::kTable;
  } else if (!table.keys.empty() && !reads_keys) {
    next->kind = Chunk::Kind::kKeys;
    next->keys.assign(table.keys.begin(), table.keys.begin() + static_cast<std::ptrdiff_t>(std::min(kKeysPerChunk, table.keys.size())));
  } else if (!ranges_remain) {
    return;
  }
  next->table = table_;
  next->expected_key_types = key_types_;
  next->allows_typed_cells = parts_.events.prefers_typed_cells();
  next->rows_max = size_.rows(static_cast<std::size_t>(parts_.throttle.limit(parts_.config.snapshot_chunk_rows)));
  if (parts_.config.snapshot_rows_per_second == 0)
    next->ranges = size_.chunks(next->rows_max, static_cast<std::size_t>(parts_.config.jobs) + 1);
  chunks_.push_back(next);
  parts_.readers.submit(std::move(next));
}

bool TableSnapshot::front_is_due() {
  if (chunks_.empty()) return false;
  Chunk& chunk = *chunks_.front();
  std::unique_lock lock(chunk.mutex);
  if (chunk.error && !chunk.done) {
    if (chunk.kind != Chunk::Kind::kKeys) throw OutcomeError(*chunk.error);
    parts_.tracker.reread(oid_, "single rows could not be read: " + chunk.error->text, /*requested=*/true);
    return false;
  }
  if (!visibility_ && chunk.visibility) {
    visibility_ = chunk.visibility;
    lock.unlock();
    if (!visibility_->sees_all(required_)) {
      abandon_chunks();
      retry_at_ns_ = deadline_after(parts_.context, kInvisibleRetry);
      return false;
    }
    required_.clear();
    recent_.forget_visible(*visibility_);
  }
  return visibility_ && parts_.state.position.lsn >= visibility_->horizon();
}

TableSnapshot::Progress TableSnapshot::step(bool may_read_ahead) {
  if (!key_.empty() && stored().step == SnapshotStep::kWaiting) begin();
  if ((chunks_.empty() || may_read_ahead) && parts_.context.monotonic_ns() >= retry_at_ns_) submit_next();
  if (!key_.empty() && stored().step != SnapshotStep::kReading && stored().keys.empty()) {
    finish();
    return Progress::kFinished;
  }
  if (!front_is_due() || is_throttled()) return Progress::kWaiting;
  return key_.empty() ? step_keyless() : step_keyed();
}

TableSnapshot::Progress TableSnapshot::step_keyed() {
  const std::shared_ptr<Chunk> chunk = chunks_.front();
  std::unique_lock lock(chunk->mutex);
  if (chunk->blocks.empty()) return Progress::kWaiting;
  const RowBlock block = std::move(chunk->blocks.front());
  const Key end = std::move(chunk->block_ends.front());
  chunk->blocks.pop_front();
  chunk->block_ends.pop_front();
  const bool is_last = chunk->done && chunk->blocks.empty();
  lock.unlock();
  if (chunk->kind == Chunk::Kind::kRange) {
    send_range(block, end);
  } else {
    send_keys(*chunk, block);
  }
  if (!is_last) return Progress::kSent;
  request_rows_ = request_bytes_ = 0;
  chunks_.pop_front();
  visibility_.reset();
  if (chunk->cut_short) abandon_chunks();
  if (stored().step == SnapshotStep::kReading || !stored().keys.empty()) return Progress::kSent;
  finish();
  return Progress::kFinished;
}

void TableSnapshot::send_range(const RowBlock& block, const Key& last) {
  const RecentChanges::Overlay overlay = recent_.overlay(key_);
  Tuple row;
  // The change that made a row unknown has also queued its key.
  const auto read_current = [&](std::size_t i) {
    block.read(i, row);
    return overlay.update(row) == Overlaid::kCurrent;
  };
  std::size_t end = block.size();
  while (end > 0 && !read_current(end - 1)) --end;
  for (std::size_t i = 0; i < end; ++i) {
    if (read_current(i)) parts_.events.row(layout_, row, last.empty() && i + 1 == end ? parts_.last_row() : cdc::LastRow::kNo);
  }
  parts_.events.end_rows();
  parts_.throttle.count(static_cast<std::int64_t>(block.size()), parts_.context.monotonic_ns());
  request_rows_ += block.size();
  request_bytes_ += block.bytes();
  size_.observe(request_rows_, request_bytes_);
  parts_.state.update(oid_, [&](TableState& t) {
    t.cursor = last;
    t.rows += block.size();
    if (last.empty()) t.step = SnapshotStep::kEnding;
  });
}

void TableSnapshot::send_keys(const Chunk& chunk, const RowBlock& block) {
  const RecentChanges::Overlay overlay = recent_.overlay(key_);
  std::set<Key> absent(chunk.normal_keys.begin(), chunk.normal_keys.end());
  std::vector<Key> unknown;
  Tuple row;
  for (std::size_t i = 0; i < block.size(); ++i) {
    block.read(i, row);
    absent.erase(key_of(row, key_));
  }
  // Deletes come first, because a key can equal another that is spelled differently.
  for (const Key& key : absent) {
    const Overlaid result = overlay.find(key);
    if (result == Overlaid::kUnknown) unknown.push_back(key);
    if (result != Overlaid::kDeleted) continue;
    row.assign(layout_.format.columns().size(), {});
    for (std::size_t i = 0; i < key_.size(); ++i) row[key_[i]] = {.kind = Cell::Kind::kText, .text = key[i]};
    parts_.events.absent_row(layout_, row);
  }
  for (std::size_t i = 0; i < block.size(); ++i) {
    block.read(i, row);
    const Overlaid result = overlay.update(row);
    if (result == Overlaid::kCurrent) parts_.events.row(layout_, row);
    if (result == Overlaid::kUnknown) unknown.push_back(key_of(row, key_));
  }
  parts_.events.end_rows();
  parts_.state.update(oid_, [&](TableState& t) {
    t.keys.erase(t.keys.begin(), t.keys.begin() + std::ssize(chunk.keys));
    t.keys.insert(t.keys.end(), unknown.begin(), unknown.end());
  });
}

TableSnapshot::Progress TableSnapshot::step_keyless() {
  if (stored().step == SnapshotStep::kWaiting) begin();
  Chunk& chunk = *chunks_.front();
  std::unique_lock lock(chunk.mutex);
  if (chunk.blocks.empty()) return Progress::kWaiting;
  const RowBlock block = std::move(chunk.blocks.front());
  chunk.blocks.pop_front();
  const bool last = chunk.done && chunk.blocks.empty();
  chunk.consumed.notify_all();
  lock.unlock();
  Tuple row;
  for (std::size_t i = 0; i < block.size(); ++i) {
    block.read(i, row);
    parts_.events.row(layout_, row, last && i + 1 == block.size() ? parts_.last_row() : cdc::LastRow::kNo);
  }
  parts_.events.end_rows();
  if (!pauses_stream()) parts_.throttle.count(static_cast<std::int64_t>(block.size()), parts_.context.monotonic_ns());
  parts_.state.update(oid_, [&](TableState& t) { t.rows += block.size(); });
  if (!last) return Progress::kSent;
  for (const RecentChanges::Entry& entry : recent_.entries()) {
    Stamp stamp = entry.stamp;
    stamp.position = parts_.events.next_stamp().position;
    stamp.atomic = false;
    if (entry.is_truncate) {
      parts_.events.truncate(layout_, stamp);
    } else {
      parts_.events.change(layout_, entry.change(), stamp);
    }
  }
  finish();
  return Progress::kFinished;
}

}  // namespace sluice::postgres
