// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "row_reader.hpp"
#include "server/binlog_stream.hpp"

namespace sluice::mysql_cdc {

// Follows the transactions of the binary log, and advances the position.
//
// A stream by file position starts with the last complete transaction, which is skipped.
// The server logs an XA transaction's rows when it is prepared. They are skipped there, and read again at its commit.
//
// Each XA COMMIT opens another connection. Every table is read again if the transaction was prepared before the first start or a failover.
// MySQL sends a compressed transaction as one event, which must fit in memory twice.
class TransactionReader {
 public:
  TransactionReader(const CaptureParts& parts, TableTracker& tracker, RowReader& rows, EventWriter& events)
      : parts_(parts),
        state_(parts.progress.state),
        tracker_(tracker),
        rows_(rows),
        events_(events),
        stream_(parts.server, parts.context, *state_.position) {}

  // Handles one event. Returns false if none has arrived. Throws FatalError if it cannot be decoded.
  bool step();
  // Gives up on a transaction that an earlier connection read in part, unless the server is sending it again.
  void abandon_interrupted();
  void wait(std::uint64_t deadline_ns) { stream_.wait(deadline_ns); }

  // False in the middle of a transaction, also one that the server has yet to send again.
  [[nodiscard]] bool between_transactions() const { return !open_ && state_.index == 0; }
  [[nodiscard]] Location location() const { return location_; }

 private:
  struct Transaction {
    GtidEvent begin;
    Bookmark bookmark;
    std::string xid = {};
  };

  void handle(const BinlogEvent& event);
  void begin_file(const BinlogEvent& event);
  void begin(const BinlogEvent& event, const GtidEvent& gtid);
  void query(const QueryEvent& event);
  void statement(const QueryEvent& event);
  void prepare(const PrepareEvent& event);
  void complete_xa(const std::string& xid, bool commits);
  void replay(const Bookmark& prepared);
  void commit();

  const CaptureParts parts_;
  State& state_;
  TableTracker& tracker_;
  RowReader& rows_;
  EventWriter& events_;
  BinlogStream stream_;
  std::unique_ptr<BinlogReplay> replay_;
  std::optional<Transaction> open_;
  bool skips_ = false;  // the events belong to a transaction that the position covers
  Stamp stamp_;
  Location location_;
};

}  // namespace sluice::mysql_cdc
