// SPDX-License-Identifier: Apache-2.0
#include "core/log/read/log_reader.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace sluice::log {

// A job's snapshot of one segment. The file and the range are filled in already if the segment is open.
struct LogReader::Source {
  Segment segment;
  std::function<std::optional<IndexEntry>(const Index&)> locate;
  storage::FilePtr log{};
  std::optional<ScanRange> range{};
  std::shared_ptr<const SegmentFiles> opened{};

  void use(const storage::FilePtr& file, const Index& index) {
    log = file;
    if (!range) range = range_from(segment.page, index, locate(index), segment.bytes);
  }
  Result<void> open(storage::Storage& storage, const std::string& directory) {
    if (log) return {};
    SLUICE_TRY(opened, open_segment_files(storage, directory, segment.first_op()));
    use(opened->log, opened->index);
    return {};
  }
};

LogReader::LogReader(LogIo& io, const LogStatus& status, SegmentList& segments, const LogTail& tail)
    : io_(io),
      status_(status),
      segments_(segments),
      tail_(tail),
      prefetcher_(io, status, segments, tail,
                  [this](const ReadRequest& request, Completion<ReadResult> done) { read(request, std::move(done)); }) {}

Result<void> LogReader::check_readable(const ScanRequest& request) const {
  if (status_.is_abandoned()) return fail(status_.closed_error());
  const SegmentPage& oldest = segments_.oldest().page;
  if (request.from_op ? *request.from_op >= oldest.first_op : request.from_offset >= oldest.base_offset) return {};
  return fail(Error(Errc::kOutOfRange, fmt::format("the requested records have been deleted; {} starts at offset {} (op {})",
                                                   io_.directory(), oldest.base_offset, oldest.first_op))
                  .with("earliest", std::to_string(oldest.base_offset.value()))
                  .with("earliest_op", std::to_string(oldest.first_op.value())));
}

LogReader::Source LogReader::source_of(const Segment& segment, std::function<std::optional<IndexEntry>(const Index&)> locate) {
  Source source{.segment = segment, .locate = std::move(locate)};
  if (segments_.is_active(segment)) {
    source.use(segments_.log_file(), segments_.index());
  } else if (const auto files = segments_.open_files(segment.first_op())) {
    source.use(files->log, files->index);
  }
  return source;
}

void LogReader::scan(const ScanRequest& request, const std::optional<ReadCursor>& cursor, Completion<Scanned> done) {
  const Segment& segment = segments_.holding(request);
  Source source = source_of(segment, [request](const Index& index) {
    return request.from_op ? index.at_or_before(*request.from_op) : index.at_or_before(request.from_offset);
  });
  const bool resumes = cursor && cursor->segment == segment.first_op() && cursor->end.position >= kSegmentPageBytes &&
                       cursor->end.position <= segment.bytes && cursor->offset == request.from_offset;
  if (resumes) source.range = range_behind(cursor->end, segment.bytes);
  io_.run(
      [&storage = io_.storage(), directory = io_.directory(), source = std::move(source), request]() mutable -> Result<Scanned> {
        SLUICE_CHECK(source.open(storage, directory));
        SLUICE_TRY(ScanResult result, scan_segment(*source.log, *source.range, request));
        return Scanned{std::move(result), source.segment.first_op(), source.opened};
      },
      [this, request, epoch = tail_.epoch(), done = std::move(done)](Result<Scanned> scanned) mutable {
        // While the job ran, retention may have deleted the file, or a truncation may have removed the entries.
        const bool truncated = tail_.epoch() != epoch;
        if (!scanned || truncated || status_.is_abandoned()) {
          if (auto readable = check_readable(request); !readable) return done(fail(std::move(readable).error()));
        }
        if (truncated) {
          ScanRequest again = request;
          again.up_to = std::min(request.up_to, tail_.head().op);
          return scan(again, std::nullopt, std::move(done));
        }
        if (scanned && scanned->opened) segments_.keep_open(scanned->segment, scanned->opened);
        done(std::move(scanned));
      });
}

void LogReader::read(const ReadRequest& request, Completion<ReadResult> done) {
  const ScanRequest wanted{std::nullopt,
                           request.from,
                           std::min(request.up_to, tail_.head().op),
                           request.bytes_max,
                           io_.options().compressed,
                           request.forwards_kafka_batches};
  if (auto readable = check_readable(wanted); !readable) return done(fail(std::move(readable).error()));
  if (request.from >= tail_.head().next_offset) return done(make_read_result(request.from, {}));
  if (tail_.is_cached(request.from)) return done(make_read_result(request.from, tail_.read_cached(wanted)));
  if (prefetcher_.try_read(request, wanted.up_to, done)) return;
  scan(wanted, request.cursor, [this, from = request.from, done = std::move(done)](Result<Scanned> scanned) mutable {
    if (!scanned) return done(fail(std::move(scanned).error()));
    ReadResult out = make_read_result(from, std::move(scanned->result.entries), scanned->segment, scanned->result.end);
    prefetcher_.on_read(out.cursor.offset);
    done(std::move(out));
  });
}

void LogReader::read_ops(Op from, Op up_to, std::uint64_t bytes_max, Completion<Entries> done) {
  const ScanRequest wanted{from, Offset{0}, std::min(up_to, tail_.head().op), bytes_max};
  if (auto readable = check_readable(wanted); !readable) return done(fail(std::move(readable).error()));
  if (from > wanted.up_to) return done(Entries{});
  if (tail_.is_cached(from)) return done(tail_.read_cached(wanted));
  scan(wanted, std::nullopt, [done = std::move(done)](Result<Scanned> scanned) mutable {
    if (!scanned) return done(fail(std::move(scanned).error()));
    done(std::move(scanned->result.entries));
  });
}

void LogReader::offset_for_time(TimestampUs at, Op up_to, Completion<Offset> done) {
  if (status_.is_abandoned()) return done(fail(status_.closed_error()));
  const Op bound = std::min(up_to, segments_.written_op());
  std::vector<Source> candidates;  // usually the first one has the answer
  for (const Segment& segment : segments_.all()) {
    if (segment.end.last_timestamp < at || segment.first_op() > bound) continue;
    candidates.push_back(source_of(segment, [at](const Index& index) { return index.before(at); }));
  }
  // A majority can commit an entry before this replica has written it.
  std::optional<Offset> unwritten;
  for (Op op = bound.next(); !unwritten && op <= std::min(up_to, tail_.head().op) && tail_.is_cached(op); op = op.next()) {
    const entry::EntryHeader& header = tail_.cached_header(op);
    if (header.kind == entry::EntryKind::kMessages && header.base_timestamp >= at) unwritten = header.base_offset;
  }
  using Found = Result<std::optional<Offset>>;
  io_.run(
      [&storage = io_.storage(), directory = io_.directory(), candidates = std::move(candidates), at, bound, unwritten]() mutable -> Found {
        for (Source& source : candidates) {
          SLUICE_CHECK(source.open(storage, directory));
          if (Found found = scan_for_time(*source.log, *source.range, at, bound); !found || *found) return found;
        }
        return unwritten;
      },
      [this, at, up_to, oldest = segments_.oldest().first_op(), epoch = tail_.epoch(), done = std::move(done)](Found found) mutable {
        if (status_.is_abandoned()) return done(fail(status_.closed_error()));
        if (found) return *found ? done(**found) : offset_after(up_to, std::move(done));
        const bool deleted = storage::is_absent(found.error()) && segments_.oldest().first_op() > oldest;
        if (deleted || tail_.epoch() != epoch) return offset_for_time(at, up_to, std::move(done));
        done(fail(std::move(found).error()));
      });
}

void LogReader::offset_after(Op op, Completion<Offset> done) {
  if (op >= tail_.head().op) return done(tail_.head().next_offset);
  if (op < segments_.oldest().first_op()) return done(segments_.oldest().page.base_offset);
  read_ops(op, op, 1, [this, op, done = std::move(done)](Result<Entries> found) mutable {
    if (!found) return done(fail(std::move(found).error()));
    if (found->empty()) return done(fail(Errc::kDamagedEntry, fmt::format("op {} is missing from {}", op, io_.directory())));
    done(found->front().header().next_offset);
  });
}

}  // namespace sluice::log
