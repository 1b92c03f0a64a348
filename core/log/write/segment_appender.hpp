// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "core/log/log_io.hpp"
#include "core/log/log_tail.hpp"
#include "core/log/segment_list.hpp"
#include "core/log/write/log_syncer.hpp"
#include "core/log/write/zero_filler.hpp"

namespace sluice::log {

// Writes queued entries and their index entries to the active segment, one chunk at a time. The segment advances only if both writes
// succeed. A chunk that fails is kept, so that a retry writes the same bytes to the same positions.
class SegmentAppender {
 public:
  SegmentAppender(LogIo& io, SegmentList& segments, LogTail& tail, LogSyncer& syncer, ZeroFiller& zeros)
      : io_(io), segments_(segments), tail_(tail), syncer_(syncer), zeros_(zeros) {}

  [[nodiscard]] bool has_chunk() const { return chunk_ != nullptr; }
  [[nodiscard]] bool is_flushing() const { return flushing_; }
  // Dequeues up to kFlushBytesMax of entries that share a segment and a durability mode.
  void take_chunk();
  // Puts an unwritten chunk back in the queue.
  void return_chunk();
  void drop_chunk() { chunk_.reset(); }

  // The remaining methods require a chunk.
  [[nodiscard]] bool must_sync() const { return chunk_->must_sync; }
  [[nodiscard]] std::size_t chunk_entries() const { return chunk_->entries.size(); }
  // Whether the chunk may be written now. If not, a job is running whose end pumps the scheduler.
  [[nodiscard]] bool admit();
  // Writes to the page cache on the calling thread: a hop to an I/O thread would cost more than the copy.
  [[nodiscard]] Persisted write_unsynced();
  // Writes and syncs in the background.
  void start_flush(std::move_only_function<void(Persisted)> done);

 private:
  struct Chunk {
    Entries entries;
    std::vector<Bytes> parts;
    std::uint64_t position = 0;
    LogPoint end;
    std::vector<IndexEntry> index_entries;
    ByteVector index_bytes;
    std::uint64_t index_position = 0;
    FrontierWriter::Slot slot;  // only with must_sync
    bool must_sync = false;

    [[nodiscard]] std::uint64_t bytes() const { return end.position - position; }
    [[nodiscard]] bool accepts(const entry::EntryHeader& header) const;
    [[nodiscard]] Persisted write_log(storage::File& log) const;
    [[nodiscard]] Persisted write_index(storage::File& index) const;
  };

  [[nodiscard]] std::vector<PersistJob> flush_jobs() const;
  void on_written(const Chunk& chunk);
  void schedule_eviction();

  LogIo& io_;
  SegmentList& segments_;
  LogTail& tail_;
  LogSyncer& syncer_;
  ZeroFiller& zeros_;
  std::shared_ptr<Chunk> chunk_;  // shared with the jobs that write it
  bool flushing_ = false;
  bool awaits_eviction_ = false;
};

}  // namespace sluice::log
