// SPDX-License-Identifier: Apache-2.0
#include "block_run.hpp"

#include <algorithm>
#include <utility>

#include <sluice/mirror/engine.hpp>

namespace sluice::mirror {

// No stored record may come after the first row, and no queued one before a snapshot's.
BlockRun::BlockRun(MirrorTransaction& transaction, Store& store, const BlockBatch& first, std::string queue, const Context& context)
    : transaction_(transaction),
      store_(store),
      context_(context),
      topic_(topic_of(first.first_records())),
      queue_(std::move(queue)),
      progress_(store.lock_progress(first.first_records())),
      takes_rows_(progress_.next_offset <= first[0].offset && (first[0].block.is_mixed() || store.read_queue(queue_, 0).empty())) {}

std::uint64_t BlockRun::append(const BlockBatch& batch) {
  if (!takes_rows_) return batch[0].offset;
  return batch[0].block.is_mixed() ? append_changes(batch) : append_snapshot_rows(batch);
}

std::uint64_t BlockRun::append_snapshot_rows(const BlockBatch& batch) {
  std::uint64_t end = batch[0].offset;
  for (std::uint32_t i = 0; i < batch.size() && batch[i].offset == end && Engine::takes_block(batch[i]); ++i)
    end += transaction_.apply_block(batch.first_records()[i], batch[i], topic_, progress_.applied);
  progress_.next_offset = std::max(progress_.next_offset, end);
  return end;
}

std::uint64_t BlockRun::end_of_transactions(const BlockBatch& batch, std::uint32_t count) {
  std::uint64_t complete = batch[count - 1].next_offset();
  for (std::uint32_t i = count; i > 0 && complete == batch[i - 1].next_offset(); --i) {
    const MixedRows rows(batch[i - 1], batch.first_records()[i - 1], context_);
    while (complete > batch[i - 1].offset && !transaction_.ends_transaction(rows.headers_at(complete - 1))) --complete;
  }
  return complete;
}

std::uint64_t BlockRun::append_changes(const BlockBatch& batch) {
  std::uint32_t count = 0;
  while (count < batch.size() && batch[count].block.is_mixed() && Engine::takes_block(batch[count])) ++count;
  if (count == 0) return batch[0].offset;
  const std::uint64_t complete = end_of_transactions(batch, count);
  if (complete > batch[0].offset) transaction_.apply_queued(topic_, queue_, progress_);
  for (std::uint32_t i = 0; i < count; ++i) {
    MixedRows rows(batch[i], batch.first_records()[i], context_);
    for (std::uint64_t offset = batch[i].offset; offset < batch[i].next_offset(); ++offset) {
      rows.next();
      if (offset < complete) {
        transaction_.apply_row(rows, topic_, progress_.applied);
      } else {
        transaction_.queues().push(queue_, rows.record());
      }
    }
  }
  progress_.next_offset = batch[count - 1].next_offset();
  ends_inside_transaction_ = complete < progress_.next_offset;
  return progress_.next_offset;
}

MirrorTransaction::Result BlockRun::commit() {
  MirrorTransaction::Result result = transaction_.finish();
  store_.commit(progress_);
  return result;
}

}  // namespace sluice::mirror
