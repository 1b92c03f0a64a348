// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>

#include "connectors/lib/cdc/chunk_size.hpp"
#include "connectors/lib/cdc/throttle.hpp"
#include "snapshot/chunk.hpp"
#include "snapshot/table_query.hpp"
#include "tables/table_tracker.hpp"

namespace sluice::mysql_cdc {

// Sends the rows of tables between the transactions of the stream, so that each row is exact at its place.
//
// A read starts once the server has committed everything that was streamed. Its rows are sent when the stream has passed the end that the
// log had after the read. A read can have the queries of several chunks, which are sent one by one. A table without a usable key is read in
// one statement, and the stream pauses while its rows are sent.
//
// Nothing tells which rows of a chunk a cascade has changed, or whether the read has seen it. Such a chunk is read again under shared row
// locks, which make it exact at the end of the log.
//
// A usable key is a primary key, or a unique index on NOT NULL columns. It must not have a column prefix, an ENUM, SET, BIT or
// floating-point column, or a character set other than UTF-8, latin1 and ASCII. Chunks take no locks, except briefly on up to 1,000 rows
// that a cascade may have changed. Starting the read of a busy table without such a key takes a brief table lock, except for InnoDB on
// MariaDB. The sessions turn off limits such as max_execution_time.
class Snapshots {
 public:
  Snapshots(const CaptureParts& parts, TableTracker& tracker, EventWriter& events)
      : parts_(parts), state_(parts.progress.state), tracker_(tracker), events_(events) {}

  // Starts a read or sends a block of rows, and returns whether it did. Call between transactions.
  bool step(Location location);
  // Takes note of a streamed change.
  void observe(const TableName& table, const cdc::Tuple* before, const cdc::Tuple* after, bool is_xa);
  // Takes note of a cascade that consumers have received, or that the table's next snapshot covers.
  void observe_cascade(const TableName& table, bool is_xa);
  // The table's cascades cannot be sent while consumers have only some of its rows, so its next snapshot should be one statement.
  void prefer_one_read(const TableName& table) { history_[table].prefers_one_read = true; }
  // With `cascades = "snapshot"`, schedules the tables that a foreign key may have changed. A table rests after each read, unless
  // `at_once` is set.
  void repeat_cascaded(bool at_once = false);

  [[nodiscard]] bool is_reading() const { return read_.has_value(); }
  // When the rate limit ends its pause, or UINT64_MAX if there is none.
  [[nodiscard]] std::uint64_t resumes_at_ns() const { return is_paused_ ? throttle_.next_read_ns() : UINT64_MAX; }
  // Why the table's reads fail, or null.
  [[nodiscard]] const Outcome* failure(const TableName& table) const;

 private:
  static constexpr std::size_t kLockedRowsMax = 1'000;

  // The rows of one query.
  struct Part {
    std::size_t end = 0;  // in Read::chunk
    Key cursor = {};      // after them; empty at the end of the table
  };
  struct Read {
    enum class Kind : std::uint8_t { kRange, kKeys, kWhole };

    Kind kind = Kind::kRange;
    Definitions::Pointer table = {};
    std::uint64_t attempt = 0;
    Layout layout = {};
    Location horizon = {};
    Chunk chunk = Chunk();
    std::size_t bytes_read = 0;
    std::deque<Part> parts = {};  // that are not sent yet
    std::size_t sent = 0;         // rows of `chunk`
    std::size_t keys = 0;         // kKeys: how many of the table's queued keys it covers
    bool exact = false;           // it sees every change of the table before the horizon
    bool locked = false;
    bool saw_cascade = false;
    bool sending = false;  // kWhole
    Row next = {};         // kWhole: read ahead, to tell whether a row is the last
    bool has_next = false;
  };
  struct History {
    Outcome failure = {};
    int failures = 0;
    std::uint64_t retry_at_ns = 0;
    cdc::ChunkSize size{256};
    std::size_t locked_rows = kLockedRowsMax;
    bool needs_lock = false;
    bool prefers_one_read = false;
    std::uint64_t began_at_ns = 0;
    std::uint64_t rests_until_ns = 0;
  };

  [[nodiscard]] std::optional<Read> choose();
  [[nodiscard]] Read::Kind kind_of(const TableState& known, const Definition& table);
  [[nodiscard]] bool waits_for_ancestor(const TableName& table);
  [[nodiscard]] bool is_readable(const TableName& table) const;
  [[nodiscard]] bool is_valid(const Read& read);
  void abandon();
  void retry_with_lock();
  void fail(const Outcome& error);
  void connect();
  void await_commits(Location location);
  // Returns false if another transaction has locked one of the rows.
  [[nodiscard]] bool lock_chunk(Read& read);
  void read_chunk(Read& read);
  // Adds the rows of the open query as a part. Returns false if it has left rows unread, which makes the connection unusable.
  [[nodiscard]] bool read_part(Read& read, const TableQuery& query, std::size_t limit, bool is_last);
  // Reads the result of Server::log_status_statement.
  [[nodiscard]] Location read_horizon();
  // Returns a connection that keeps writers away from the table until it is closed.
  [[nodiscard]] std::unique_ptr<Connection> lock_table(const TableName& table);
  void open_whole(Read& read);
  void begin(Read& read);
  // Sends the next part. Returns whether the table has more rows.
  [[nodiscard]] bool send_part(Read& read);
  // Returns whether the table has more rows.
  [[nodiscard]] bool send_block(Read& read);
  void finish(Read& read);
  // The mark of the table's last row. It may use and close the connection.
  [[nodiscard]] cdc::LastRow last_row_of(const TableName& table);

  const CaptureParts parts_;
  State& state_;
  TableTracker& tracker_;
  EventWriter& events_;
  cdc::Throttle throttle_{parts_.settings.snapshot_rows_per_second};
  bool is_paused_ = false;
  bool may_lock_server_ = parts_.settings.global_read_lock;
  std::unique_ptr<Connection> sql_;
  std::unique_ptr<Connection> guard_;  // idle; open_whole takes a metadata lock with it
  std::optional<Location> committed_;  // the server has committed everything that was streamed up to here
  std::optional<Read> read_;
  std::map<TableName, History> history_;
  TableName last_served_;
  std::uint64_t idle_revisions_ = 0;  // at the last search that found no work
  std::uint64_t idle_until_ns_ = 0;
};

}  // namespace sluice::mysql_cdc
