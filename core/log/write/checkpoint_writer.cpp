// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/checkpoint_writer.hpp"

#include <utility>

#include <fmt/format.h>

namespace sluice::log {

void CheckpointWriter::write(Op op, Op newest, ByteVector body, Completion<void> done) {
  if (pending_) return done(fail(Errc::kOutOfSequence, "another checkpoint of this log is being written"));
  if (op == Op{0} || op < op_ || op > newest) {
    return done(fail(
        Errc::kOutOfSequence,
        fmt::format("cannot checkpoint op {}: the last checkpoint is at op {} and the log is committed up to op {}", op, op_, newest)));
  }
  if (body.size() > kCheckpointBodyBytesMax) {
    return done(
        fail(sluice::Errc::kLimit, fmt::format("the checkpoint has {} bytes; the limit is {}", body.size(), kCheckpointBodyBytesMax)));
  }
  pending_ = std::make_unique<Pending>();
  pending_->checkpoint.op = op;
  pending_->checkpoint.body = std::move(body);
  pending_->covered_bytes = tail_.bytes_since_checkpoint();
  pending_->done = std::move(done);
  reader_.read_ops(op, op, 1, [this](const Result<Entries>& found) { on_entry_read(found); });
}

void CheckpointWriter::on_entry_read(const Result<Entries>& found) {
  Checkpoint& checkpoint = pending_->checkpoint;
  if (!found) return finish(fail(found.error()));
  if (found->empty()) return finish(fail(Errc::kDamagedEntry, fmt::format("op {} is missing from {}", checkpoint.op, io_.directory())));
  const entry::EntryHeader& header = found->front().header();
  checkpoint.group = io_.options().group;
  checkpoint.incarnation = io_.options().incarnation;
  checkpoint.id = header.identity;
  checkpoint.next_offset = header.next_offset;
  checkpoint.last_timestamp = header.base_timestamp;
  // The log is synced first, because recovery treats a checkpoint beyond the log's end as proof of data loss.
  syncer_.sync_to(checkpoint.op, [this](Result<void> outcome) { on_log_synced(std::move(outcome)); });
}

void CheckpointWriter::on_log_synced(Result<void> outcome) {
  if (!outcome) return finish(std::move(outcome));
  const Op op = pending_->checkpoint.op;
  io_.run(
      [&storage = io_.storage(), directory = io_.directory(), checkpoint = std::move(pending_->checkpoint)] {
        return storage::replace_file(storage, directory, kCheckpointName, encode_checkpoint(checkpoint));
      },
      [this, op](Result<void> stored) {
        if (stored) {
          op_ = op;
          tail_.discount(pending_->covered_bytes);
        }
        finish(std::move(stored));
      });
}

void CheckpointWriter::finish(Result<void> outcome) {
  std::exchange(pending_, nullptr)->done(std::move(outcome));
}

}  // namespace sluice::log
