// SPDX-License-Identifier: Apache-2.0
// Reading ahead: while a sequential reader is busy with one part of the log, other threads read and verify the next ones. What was read
// ahead is an answer only where it holds the very offset that is asked for; in every other case the log itself is read, and errors come
// from there alone.
#include <algorithm>

#include "core/log/entry_log_impl.hpp"

namespace sluice::log {

// Answers from what is ahead of the reader, or has the poll wait for it. False: there is nothing, and `done` is untouched.
bool EntryLog::Impl::read_from_ahead(const ReadRequest& request, Op up_to, Completion<ReadResult>& done) {
  if (!options_.read_ahead || options_.clock == nullptr) return false;
  ReadAhead::Reader* const reader = ahead_.find(request.from, options_.clock->monotonic());
  if (reader == nullptr) return false;
  if (reader->pieces.empty()) go_ahead(*reader, up_to, request.cursor);
  if (reader->pieces.empty()) return false;
  const std::shared_ptr<AheadPiece> piece = reader->pieces.front();
  if (!piece->ready) {
    if (piece->when_ready) return false;
    reader->idle_since.reset();
    piece->when_ready = [this, reader, request, done = std::move(done)]() mutable {
      if (!abandoned_) reader->idle_since = options_.clock->monotonic();  // whoever answers the poll now
      read(request, std::move(done));
    };
    return true;
  }
  Entries entries;
  if (piece->holds(request.from)) entries = piece->take(up_to, request.bytes_max);
  if (entries.empty()) {
    reader->drop_pieces();
    return false;
  }
  const bool used_up = piece->is_used_up();
  if (used_up) reader->pieces.pop_front();
  if (used_up && piece->ended_early) reader->drop_pieces();
  ReadResult out = read_result(request.from, std::move(entries), reader->segment, used_up ? piece->end : LogPoint{});
  reader->next = out.cursor.offset;
  reader->idle_since = options_.clock->monotonic();
  go_ahead(*reader, up_to, out.cursor);
  done(std::move(out));
  return true;
}

// Begins as many reads as the reader may have ahead of him.
void EntryLog::Impl::go_ahead(ReadAhead::Reader& reader, Op up_to, const std::optional<ReadCursor>& cursor) {
  while (reader.pieces.size() < kAheadPieces && begin_piece(reader, up_to, cursor)) {
  }
}

// Reads from one place of the index to another: so it is known where the next piece begins before this one is there. False: there is no
// such place that the reader may see up to, what comes next is in memory, or the budget has no room.
bool EntryLog::Impl::begin_piece(ReadAhead::Reader& reader, Op up_to, const std::optional<ReadCursor>& cursor) {
  if (!reader.reached) reader.segment = segments_[segment_of({std::nullopt, *reader.next, up_to, 0})].page.first_op;
  const auto segment = std::ranges::find(segments_, reader.segment, [](const Segment& s) { return s.page.first_op; });
  if (segment == segments_.end()) return false;
  const bool active = reader.segment == segments_.back().page.first_op;
  if (!active && !segment->files) return false;
  const Index& index = active ? active_index_ : segment->files->index;
  const std::optional<IndexEntry> begin = reader.reached ? reader.reached : index.at_or_before(*reader.next);
  if (!begin || (!hot_.empty() && begin->offset >= hot_.front().header().base_offset)) return false;
  const std::optional<IndexEntry> end = index.end_of_read(begin->position, kAheadPieceBytes);
  if (!end || end->position > segment->bytes || end->op > up_to.next()) return false;
  segment->used = ++uses_;
  ScanRange range = range_from(segment->page, index, begin, end->position);
  // Where his last answer ended, so that damage between there and the next indexed entry is met.
  const bool continues = !reader.reached && cursor && cursor->segment == reader.segment && cursor->offset == *reader.next &&
                         cursor->end.position >= kSegmentPageBytes && cursor->end.position < end->position;
  if (continues) range = range_behind(cursor->end, end->position);
  const std::uint64_t bytes = end->position - range.begin;
  if (bytes > 2 * kAheadPieceBytes || !options_.read_ahead->take(bytes)) return false;

  auto piece = std::make_shared<AheadPiece>(options_.read_ahead, bytes);
  const ScanRequest request{std::nullopt, reader.reached ? begin->offset : *reader.next, end->op - 1, bytes};
  queue_.submit(
      [file = active ? active_log_ : segment->files->log, range, request, piece]() -> Result<void> {
        SLUICE_TRY(ScanResult found, scan_segment(*file, range, request));
        piece->entries = std::move(found.entries);
        piece->end = found.end;
        piece->ended_early = found.end.position < range.end;
        return {};
      },
      // Without entries after an error: the reader then asks the log itself.
      [self = shared_from_this(), piece](const Result<void>&) {
        piece->ready = true;
        if (auto poll = std::exchange(piece->when_ready, nullptr)) poll();
      });
  reader.pieces.push_back(std::move(piece));
  reader.reached = end;
  watch_ahead();
  return true;
}

void EntryLog::Impl::note_answer(Offset next) {
  if (options_.read_ahead && options_.clock != nullptr) ahead_.answered(next, options_.clock->monotonic());
}

// Gives the memory back when nobody comes for it.
void EntryLog::Impl::watch_ahead() {
  if (!options_.after || std::exchange(ahead_watched_, true)) return;
  options_.after(kAheadIdle, [log = weak_from_this()] {
    const auto self = log.lock();
    if (!self) return;
    self->ahead_watched_ = false;
    if (self->ahead_.give_up_idle(self->options_.clock->monotonic())) self->watch_ahead();
  });
}

}  // namespace sluice::log
