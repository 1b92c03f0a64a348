// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "connectors/lib/cdc/chunk_size.hpp"
#include "connectors/lib/cdc/throttle.hpp"
#include "snapshot/recent_changes.hpp"
#include "table_tracker.hpp"

namespace sluice::postgres {

// Sends one table's rows between the transactions of the stream. A chunk is sent once the stream has passed every transaction that the
// chunk saw, and is first corrected by the streamed changes that it did not see. Each row is therefore exact at its place in the stream.
//
// A table without a key cannot be corrected row by row. It is read in one chunk, and the changes that this did not see follow its rows.
//
// A table without a key is read in one transaction, and starts again after a restart. It can send a change before its truncate event, and
// again after the snapshot's rows. The other tables' changes pause if 16 MiB of its own are waiting (less with `jobs` above 2), or during a
// repeated snapshot with whole_transactions. snapshot_rows_per_second limits all snapshots together, except one that pauses other tables.
// Rows above 256 KiB, transforms and Debezium's envelope make a snapshot slower. A publication's row filters and column lists apply to
// snapshots too.
class TableSnapshot {
 public:
  struct Parts {
    const CdcConfig& config;
    const Context& context;
    CdcState& state;
    TableTracker& tracker;
    EventWriter& events;
    ChunkReaders& readers;
    cdc::Throttle& throttle;
    std::function<cdc::LastRow()> last_row;  // returns the mark of the table's last row
  };
  enum class Progress : std::uint8_t { kWaiting, kSent, kFinished };

  // With `exclusive`, the stream pauses while a table without a key is sent.
  TableSnapshot(const Parts& parts, std::shared_ptr<const TableDefinition> table, TableLayout layout, bool exclusive);
  TableSnapshot(const TableSnapshot&) = delete;
  TableSnapshot& operator=(const TableSnapshot&) = delete;
  ~TableSnapshot() { abandon_chunks(); }

  // Sends at most one block of rows. Call between transactions. Throws OutcomeError if the read failed, and is then unusable.
  [[nodiscard]] Progress step(bool may_read_ahead);
  // Takes note of a change; null is a truncate. Returns true if the caller must not send it, because it follows the rows.
  [[nodiscard]] bool intercept(const pgoutput::Change* change, const Stamp& stamp);

  // False once the table's definition or snapshot has been replaced.
  [[nodiscard]] bool is_current() const;
  [[nodiscard]] bool overflowed() const { return overflowed_; }
  [[nodiscard]] bool pauses_stream() const;
  // Whether `snapshot_rows_per_second` holds back the next block.
  [[nodiscard]] bool is_throttled() const;
  // The LSN that the stream must reach before the next chunk can be sent, or 0.
  [[nodiscard]] std::uint64_t awaited_lsn() const { return visibility_ ? visibility_->horizon() : 0; }
  [[nodiscard]] std::size_t chunks() const { return chunks_.size(); }

 private:
  void begin();
  void finish();
  void submit_next();
  void start_over_from_cursor();
  void abandon_chunks();
  [[nodiscard]] bool front_is_due();
  [[nodiscard]] Progress step_keyed();
  [[nodiscard]] Progress step_keyless();
  // An empty `last` is the end of the table.
  void send_range(const RowBlock& block, const Key& last);
  void send_keys(const Chunk& chunk, const RowBlock& block);
  [[nodiscard]] const TableState& stored() const { return *parts_.state.capture->tables.at(oid_); }

  Parts parts_;
  const std::shared_ptr<const TableDefinition> table_;
  const Oid oid_;
  const std::vector<std::size_t> key_;
  const std::uint64_t revision_;
  const bool exclusive_;
  TableLayout layout_;
  std::vector<Transaction> required_;  // streamed before `recent_` began, so a chunk must see them
  RecentChanges recent_;
  bool overflowed_ = false;
  std::deque<std::shared_ptr<Chunk>> chunks_;
  std::optional<Visibility> visibility_;  // of the first chunk
  std::vector<std::string> key_types_;    // as a recent chunk has found them
  cdc::ChunkSize size_;
  // The sent part of the current request. Its last block alone can be a single row, which is a poor sample.
  std::size_t request_rows_ = 0;
  std::size_t request_bytes_ = 0;
  std::uint64_t retry_at_ns_ = 0;
};

}  // namespace sluice::postgres
