// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/segment_appender.hpp"

#include <algorithm>
#include <utility>

#include "core/base/mutation.hpp"
#include "core/log/format/chain.hpp"

namespace sluice::log {

bool SegmentAppender::Chunk::accepts(const entry::EntryHeader& header) const {
  if (entries.empty()) return true;
  // Recovery relies on kLimitStepMax. Compressed batches could exceed it within kFlushBytesMax.
  if (header.next_offset - entries.front().header().base_offset > kEntryOffsetsMax) return false;
  return !header.has(entry::flag::kFirstOfSegment) && header.has(entry::flag::kMustSync) == must_sync &&
         bytes() + header.stored_bytes() <= kFlushBytesMax;
}

Persisted SegmentAppender::Chunk::write_log(storage::File& log) const {
  if (must_sync) {
    if (auto written = outcome_of_write(log.write(slot.position(), slot.bytes)); !written) return written;
  }
  return outcome_of_write(log.write(position, parts));
}

Persisted SegmentAppender::Chunk::write_index(storage::File& index) const {
  return index_bytes.empty() ? Persisted() : outcome_of_write(index.write(index_position, index_bytes));
}

void SegmentAppender::take_chunk() {
  constexpr std::size_t kChunkReserveMax = 1024;
  chunk_ = std::make_shared<Chunk>();
  Chunk& chunk = *chunk_;
  chunk.end = segments_.written();
  chunk.position = chunk.end.position;
  chunk.index_position = segments_.index_bytes();
  chunk.entries.reserve(std::min(tail_.queued(), kChunkReserveMax));
  chunk.parts.reserve(chunk.entries.capacity());
  std::uint64_t last_indexed = segments_.index().empty() ? 0 : segments_.index().entries().back().position;
  while (tail_.queued() != 0 && chunk.accepts(tail_.next_queued())) {
    const entry::SharedEntry& next = chunk.entries.emplace_back(tail_.dequeue());
    const entry::EntryHeader& header = next.header();
    const std::uint64_t position = chunk.end.position;
    if (last_indexed == 0 || position - last_indexed >= io_.options().index_stride_bytes) {
      chunk.index_entries.push_back({header.op, header.base_offset, header.base_timestamp, position});
      encode_index_entry(chunk.index_bytes, chunk.index_entries.back());
      last_indexed = position;
    }
    chunk.must_sync = header.has(entry::flag::kMustSync);
    chunk.end = {head_after(header), position + header.stored_bytes()};
    chunk.parts.push_back(next.view.bytes());
  }
}

void SegmentAppender::return_chunk() {
  if (chunk_) tail_.requeue(chunk_->entries);
  chunk_.reset();
}

bool SegmentAppender::admit() {
  if (zeros_.blocks(chunk_->end.position)) return false;
  return chunk_->must_sync ? !syncer_.is_syncing() : syncer_.admit_unsynced(chunk_->end.head, chunk_->bytes());
}

Persisted SegmentAppender::write_unsynced() {
  auto outcome = chunk_->write_log(*segments_.log_file());
  if (outcome) outcome = chunk_->write_index(*segments_.index_file());
  if (!outcome) return outcome;
  syncer_.budget().add(chunk_->bytes());
  on_written(*chunk_);
  return {};
}

void SegmentAppender::start_flush(std::move_only_function<void(Persisted)> done) {
  flushing_ = true;
  FrontierWriter& frontier = syncer_.frontier();
  chunk_->slot = frontier.next(syncer_.synced(), frontier.limit_for(chunk_->end.head));
  io_.run_all(flush_jobs(), [this, chunk = chunk_, done = std::move(done)](Persisted outcome) mutable {
    flushing_ = false;
    if (outcome) {
      syncer_.on_synced(chunk->end, chunk->slot);
      zeros_.on_flush_ended();
      on_written(*chunk);
    }
    done(std::move(outcome));
  });
  zeros_.on_flush_started(chunk_->end.position, chunk_->bytes());
}

// With index_sync, the log and the index are written and synced concurrently.
std::vector<PersistJob> SegmentAppender::flush_jobs() const {
  const bool index_sync = io_.options().index_sync;
  std::vector<PersistJob> jobs;
  jobs.emplace_back([chunk = chunk_, log = segments_.log_file(), index = segments_.index_file(), index_sync] {
    auto outcome = chunk->write_log(*log);
    if (outcome && !index_sync) outcome = chunk->write_index(*index);
    return outcome && !SLUICE_MUTATED(kAnsweredBeforeSync) ? outcome_of_sync(log->sync()) : outcome;
  });
  if (!index_sync) return jobs;
  jobs.emplace_back([chunk = chunk_, index = segments_.index_file()] {
    auto outcome = chunk->write_index(*index);
    return outcome ? outcome_of_sync(index->sync()) : outcome;
  });
  return jobs;
}

void SegmentAppender::on_written(const Chunk& chunk) {
  segments_.extend(chunk.end, chunk.index_entries);
  tail_.evict();
  schedule_eviction();
  chunk_.reset();
}

// Otherwise every log that was ever written would keep its hot_bytes. An idle log has no timer.
void SegmentAppender::schedule_eviction() {
  const std::chrono::nanoseconds span = io_.options().hot_span;
  if (awaits_eviction_ || span.count() == 0 || !io_.has_timer() || !tail_.is_cached(segments_.written_op())) return;
  awaits_eviction_ = true;
  io_.after(span, [this, cold = segments_.written_op()] {
    awaits_eviction_ = false;
    tail_.evict(cold);
    schedule_eviction();
  });
}

}  // namespace sluice::log
