// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>

#include "core/log/read/log_reader.hpp"
#include "core/log/write/log_syncer.hpp"

namespace sluice::log {

// Replaces a log's checkpoint file, one write at a time. A failure does not fence the log: either the old or the new file is in place.
class CheckpointWriter {
 public:
  CheckpointWriter(LogIo& io, LogTail& tail, LogReader& reader, LogSyncer& syncer, Op checkpoint_op)
      : io_(io), tail_(tail), reader_(reader), syncer_(syncer), op_(checkpoint_op) {}

  // The op of the durable checkpoint, or 0.
  [[nodiscard]] Op op() const { return op_; }
  // `newest` is the last op that is both acknowledged and committed.
  void write(Op op, Op newest, ByteVector body, Completion<void> done);

 private:
  struct Pending {
    Checkpoint checkpoint;
    std::uint64_t covered_bytes = 0;
    Completion<void> done;
  };

  void on_entry_read(const Result<Entries>& found);
  void on_log_synced(Result<void> outcome);
  void finish(Result<void> outcome);

  LogIo& io_;
  LogTail& tail_;
  LogReader& reader_;
  LogSyncer& syncer_;
  Op op_;
  std::unique_ptr<Pending> pending_;
};

}  // namespace sluice::log
