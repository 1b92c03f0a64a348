// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/prefetcher.hpp"

#include <cstdint>
#include <limits>
#include <memory>

namespace sluice::log {

ReadResult make_read_result(Offset from, Entries entries, Op segment, const LogPoint& end) {
  ReadResult out;
  out.cursor.offset = from;
  if (entries.empty()) return out;
  out.cursor = {.offset = entries.back().header().next_offset, .segment = segment, .end = end};
  out.entries = std::move(entries);
  return out;
}

bool Prefetcher::try_read(const ReadRequest& request, Op up_to, Completion<ReadResult>& done) {
  if (!is_enabled()) return false;
  ReadAhead::Reader* const reader = readers_.find(request.from, now());
  if (reader == nullptr) return false;
  if (reader->pieces.empty()) fill(*reader, up_to, request.cursor);
  if (reader->pieces.empty()) return false;
  const std::shared_ptr<AheadPiece> piece = reader->pieces.front();
  if (!piece->ready) {
    if (piece->when_ready) return false;
    reader->idle_since.reset();
    piece->when_ready = [this, reader, request, done = std::move(done)]() mutable {
      if (!status_.is_abandoned()) reader->idle_since = now();
      retry_(request, std::move(done));
    };
    return true;
  }
  Entries entries;
  if (piece->holds(request.from)) entries = piece->take(up_to, request.bytes_max, request.forwards_kafka_batches);
  if (entries.empty()) {
    reader->drop_pieces();
    return false;
  }
  const bool used_up = piece->is_used_up();
  if (used_up) reader->pieces.pop_front();
  if (used_up && piece->ended_early) reader->drop_pieces();
  ReadResult out = make_read_result(request.from, std::move(entries), reader->segment, used_up ? piece->end : LogPoint{});
  reader->next = out.cursor.offset;
  reader->idle_since = now();
  fill(*reader, up_to, out.cursor);
  done(std::move(out));
  return true;
}

void Prefetcher::fill(ReadAhead::Reader& reader, Op up_to, const std::optional<ReadCursor>& cursor) {
  while (reader.pieces.size() < kAheadPieces && start_piece(reader, up_to, cursor)) {
  }
}

// A piece runs from one index entry to another, so the next piece can start before this one has arrived. Returns false if there is no such
// range up to `up_to`, if the entries are cached, or if the budget is exhausted.
bool Prefetcher::start_piece(ReadAhead::Reader& reader, Op up_to, const std::optional<ReadCursor>& cursor) {
  if (!reader.reached) reader.segment = segments_.holding({std::nullopt, *reader.next, up_to, 0}).first_op();
  const Segment* const segment = segments_.find(reader.segment);
  if (segment == nullptr) return false;
  const bool active = segments_.is_active(*segment);
  const auto files = segments_.open_files(reader.segment);
  if (!active && !files) return false;
  const Index& index = active ? segments_.index() : files->index;
  const std::optional<IndexEntry> begin = reader.reached ? reader.reached : index.at_or_before(*reader.next);
  if (!begin || tail_.is_cached(begin->offset)) return false;
  const std::optional<IndexEntry> end = index.end_of_read(begin->position, kAheadPieceBytes);
  if (!end || end->position > segment->bytes || end->op > up_to.next()) return false;
  // Resume where the last read ended, so that corruption before the next index entry is detected.
  const bool resumes = !reader.reached && cursor && cursor->segment == reader.segment && cursor->offset == *reader.next &&
                       cursor->end.position >= kSegmentPageBytes && cursor->end.position < end->position;
  const ScanRange range = resumes ? range_behind(cursor->end, end->position) : range_from(segment->page, index, begin, end->position);
  const std::uint64_t bytes = end->position - range.begin;
  if (bytes > 2 * kAheadPieceBytes || !io_.options().read_ahead->take(bytes)) return false;

  auto piece = std::make_shared<AheadPiece>(io_.options().read_ahead, bytes);
  const ScanRequest request{std::nullopt, reader.reached ? begin->offset : *reader.next, end->op - 1,
                            std::numeric_limits<std::uint64_t>::max()};
  io_.run([file = active ? segments_.log_file() : files->log, range, request] { return scan_segment(*file, range, request); },
          [piece, range_end = range.end](Result<ScanResult> found) {
            if (found) {
              piece->entries = std::move(found->entries);
              piece->end = found->end;
              piece->ended_early = found->end.position < range_end;
            }
            piece->ready = true;
            if (auto waiting = std::exchange(piece->when_ready, nullptr)) waiting();
          });
  reader.pieces.push_back(std::move(piece));
  reader.reached = end;
  watch_for_idle();
  return true;
}

void Prefetcher::on_read(Offset next) {
  if (is_enabled()) readers_.answered(next, now());
}

// Frees the pieces of readers that do not return.
void Prefetcher::watch_for_idle() {
  if (!io_.has_timer() || std::exchange(watching_, true)) return;
  io_.after(kAheadIdle, [this] {
    watching_ = false;
    if (readers_.give_up_idle(now())) watch_for_idle();
  });
}

}  // namespace sluice::log
