// SPDX-License-Identifier: Apache-2.0
#include "core/log/entry_log.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "core/log/read/log_reader.hpp"
#include "core/log/read/replay.hpp"
#include "core/log/recovery/recovery.hpp"
#include "core/log/repair/log_scrubber.hpp"
#include "core/log/write/checkpoint_writer.hpp"
#include "core/log/write/log_writer.hpp"
#include "core/log/write/segment_deleter.hpp"

namespace sluice::log {

// Holds the components of a log and wires them together. Jobs in flight share it, so it can briefly outlive its EntryLog.
class EntryLog::Impl {
 public:
  Impl(storage::Storage& storage, storage::IoQueue& queue, LogOptions options, RecoveredLog recovered)
      : io(storage, queue, std::move(options)),
        status(io.directory()),
        segments(recovered),
        tail(io.options(), segments, recovered),
        reader(io, status, segments, tail),
        writer(io, status, segments, tail, recovered, [this] { reader.on_truncated(); }),
        checkpoints(io, tail, reader, writer.syncer(), recovered.checkpoint ? recovered.checkpoint->op : Op{0}),
        deleter(io, segments, writer.roller()),
        scrubber(io, status, segments, writer.roller()),
        found(read_last_header(io, segments)) {}

  LogIo io;
  LogStatus status;
  SegmentList segments;
  LogTail tail;
  LogReader reader;
  LogWriter writer;
  CheckpointWriter checkpoints;
  SegmentDeleter deleter;
  LogScrubber scrubber;
  const std::optional<entry::EntryHeader> found;
};

Result<OpenedLog> EntryLog::open(storage::Storage& storage, storage::IoQueue& queue, LogOptions options) {
  SLUICE_TRY(RecoveredLog recovered, recover(storage, options));
  OpenedLog out;
  out.checkpoint = recovered.checkpoint;
  out.report = recovered.report;
  out.log.reset(new EntryLog(std::make_shared<Impl>(storage, queue, std::move(options), std::move(recovered))));
  return out;
}

EntryLog::EntryLog(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {
  impl_->io.attach(impl_);
}
EntryLog::~EntryLog() {
  impl_->writer.abandon();
}

Result<void> EntryLog::replay(Op from, const std::function<Result<void>(const entry::EntryView&)>& visit) {
  return replay_segments(impl_->io, impl_->segments, from, visit);
}

LogHead EntryLog::head() const {
  return impl_->tail.head();
}
const std::optional<entry::EntryHeader>& EntryLog::found() const {
  return impl_->found;
}
Op EntryLog::acknowledged_op() const {
  return impl_->segments.written_op();
}
LogHead EntryLog::acknowledged() const {
  return impl_->segments.active().end;
}
Op EntryLog::first_op() const {
  return impl_->segments.oldest().page.first_op;
}
Offset EntryLog::first_offset() const {
  return impl_->segments.oldest().page.base_offset;
}
Op EntryLog::checkpoint_op() const {
  return impl_->checkpoints.op();
}
std::uint64_t EntryLog::size_bytes() const {
  return impl_->segments.size_bytes();
}
std::uint64_t EntryLog::unsynced_bytes() const {
  return impl_->writer.syncer().budget().bytes();
}
std::uint64_t EntryLog::bytes_since_checkpoint() const {
  return impl_->tail.bytes_since_checkpoint();
}
std::optional<Error> EntryLog::fenced() const {
  return impl_->status.fenced();
}
std::optional<Offset> EntryLog::mint_from() const {
  return impl_->tail.mint_from();
}
std::optional<Error> EntryLog::storage_full() {
  return impl_->writer.storage_full();
}
void EntryLog::set_segment_bytes(std::uint64_t bytes) {
  impl_->io.set_segment_bytes(bytes);
}

const LogOptions& EntryLog::options() const {
  return impl_->io.options();
}
std::vector<EntryLog::SegmentInfo> EntryLog::sealed_segments() const {
  std::vector<SegmentInfo> out;
  for (const Segment& segment : impl_->segments.all()) {
    if (impl_->segments.is_active(segment)) break;
    out.push_back({segment.first_op(), segment.end.op, segment.end.next_offset, segment.end.last_timestamp, segment.bytes,
                   impl_->writer.roller().is_sealed(segment), segment.by_seal});
  }
  return out;
}

std::optional<TimestampUs> EntryLog::active_since() const {
  // The first entry of a segment is always indexed.
  const auto entries = impl_->segments.index().entries();
  return entries.empty() ? std::nullopt : std::optional(entries.front().timestamp);
}

entry::EntryStamp EntryLog::next_stamp(const entry::EntryDraft& draft, TimestampUs now, bool must_sync) const {
  return impl_->tail.next_stamp(draft, now, must_sync);
}

void EntryLog::append(entry::SharedEntry entry, Completion<void> on_durable) {
  std::vector<entry::SharedEntry> entries;
  entries.push_back(std::move(entry));
  impl_->writer.append(std::move(entries), std::move(on_durable));
}
void EntryLog::append(std::vector<entry::SharedEntry> entries, Completion<void> on_durable) {
  impl_->writer.append(std::move(entries), std::move(on_durable));
}
void EntryLog::sync(Completion<void> done) {
  impl_->writer.sync(std::move(done));
}
void EntryLog::commit(Op op) {
  impl_->writer.commit(op);
}
std::uint64_t EntryLog::epoch() const {
  return impl_->tail.epoch();
}
void EntryLog::truncate(Op op, U128 id, Completion<void> done) {
  impl_->writer.truncate(op, id, std::move(done));
}
void EntryLog::stop_waiting() {
  impl_->writer.stop_waiting();
}
void EntryLog::close(Completion<void> done) {
  impl_->writer.close(std::move(done));
}

void EntryLog::read(const ReadRequest& request, Completion<ReadResult> done) {
  impl_->reader.read(request, std::move(done));
}
void EntryLog::read_ops(Op from, Op up_to, std::uint64_t bytes_max, Completion<std::vector<entry::SharedEntry>> done) {
  impl_->reader.read_ops(from, up_to, bytes_max, std::move(done));
}
void EntryLog::offset_for_time(TimestampUs at, Op up_to, Completion<Offset> done) {
  impl_->reader.offset_for_time(at, up_to, std::move(done));
}

void EntryLog::write_checkpoint(Op op, ByteVector body, Completion<void> done) {
  if (auto error = impl_->status.rejection()) return done(fail(std::move(*error)));
  const Op newest = options().replicated ? std::min(acknowledged_op(), impl_->writer.roller().committed()) : acknowledged_op();
  impl_->checkpoints.write(op, newest, std::move(body), std::move(done));
}
void EntryLog::scrub(const ScrubPlace& from, std::uint64_t bytes_max, Completion<ScrubStep> done) {
  impl_->scrubber.scrub(from, bytes_max, std::move(done));
}
void EntryLog::mend(const ScrubPlace& at, std::vector<entry::SharedEntry> entries, Completion<bool> done) {
  impl_->scrubber.mend(at, std::move(entries), std::move(done));
}
void EntryLog::drop_before(Offset trim_floor, Op last, Completion<std::size_t> done) {
  if (auto error = impl_->status.rejection()) return done(fail(std::move(*error)));
  impl_->deleter.drop_before(trim_floor, std::min(last, checkpoint_op()), std::move(done));
}

}  // namespace sluice::log
