// SPDX-License-Identifier: Apache-2.0
#include "core/backup/log_copier.hpp"

#include <fmt/format.h>

#include "core/log/format/chain.hpp"
#include "core/log/read/segment_reader.hpp"
#include "core/log/recovery/recovery_plan.hpp"

namespace sluice::backup {
namespace {

using storage::OpenMode;

constexpr std::size_t kCopyBufferBytes = 1U << 20;

std::string segment_path(const std::string& directory, Op first_op) {
  return directory + "/" + log::segment_name(first_op);
}

}  // namespace

Result<std::vector<Op>> LogCopier::list_segments() const {
  SLUICE_TRY(const auto names, storage_->list(source_.directory));
  std::vector<Op> out;
  for (const std::string& name : names) {
    if (const auto op = log::parse_segment_name(name, ".log")) out.push_back(*op);
  }
  if (out.empty()) return fail(Errc::kNotFound, source_.directory + " has no segment files");
  return out;
}

Result<void> LogCopier::start() {
  SLUICE_TRY(const auto segments, list_segments());
  SLUICE_CHECK(log::judge_marker(*storage_, source_));
  SLUICE_TRY(const auto file, storage_->open(segment_path(source_.directory, segments.front()), OpenMode::kRead));
  ByteVector bytes(log::kSegmentPageBytes);
  SLUICE_TRY(const std::size_t got, file->read(0, bytes));
  if (got < bytes.size()) return fail(Errc::kNotFound, file->path() + " has no complete header");
  auto page = log::decode_segment_page(bytes);
  if (!page) return fail(std::move(page).error().with("file", file->path()));
  end_.head = log::head_before(*page);
  SLUICE_CHECK(storage_->make_directories(target_));
  SLUICE_CHECK(create_segment());
  // Read after the listing, the checkpoint covers every segment that retention had deleted by then.
  const auto checkpoint = storage::read_file(*storage_, source_.directory + "/" + log::kCheckpointName, log::kCheckpointFileBytesMax);
  if (checkpoint) return storage::replace_file(*storage_, target_, log::kCheckpointName, *checkpoint);
  if (storage::is_absent(checkpoint.error())) return {};
  return fail(checkpoint.error());
}

Result<void> LogCopier::create_segment() {
  segment_ = end_.head.op.next();
  end_.position = log::kSegmentPageBytes;
  SLUICE_TRY(const auto file, storage_->open(segment_path(target_, segment_), OpenMode::kCreateNew));
  SLUICE_CHECK(file->write(0, log::encode_segment_page(log::page_after(end_.head, source_.group, source_.incarnation))));
  return file->sync();
}

Result<void> LogCopier::write_slots(const log::Frontier& frontier) const {
  SLUICE_TRY(const auto file, storage_->open(segment_path(target_, segment_), OpenMode::kReadWrite));
  const std::size_t slots = frontier.kind == log::Frontier::Kind::kSealed ? log::kFrontierSlots : 1;
  for (std::size_t slot = 0; slot < slots; ++slot) SLUICE_CHECK(file->write(log::frontier_position(slot), log::encode_frontier(frontier)));
  return file->sync();
}

Result<bool> LogCopier::copy_segment(Bound bound, const Visitor& visit) {
  SLUICE_TRY(const auto from, storage_->open(segment_path(source_.directory, segment_), OpenMode::kRead));
  SLUICE_TRY(const auto to, storage_->open(segment_path(target_, segment_), OpenMode::kReadWrite));
  // The durable watermark is read first. Bad bytes below it are corruption; above it they are a write in progress.
  SLUICE_TRY(const log::SegmentSlots slots, log::read_slots(*from, segment_));
  SLUICE_TRY(const std::uint64_t size, from->size());
  const std::uint64_t began_at = end_.position;
  log::SegmentReader reader(*from, began_at, size);
  ByteVector buffer;
  bool within_bound = true;
  while (true) {
    SLUICE_TRY(const auto found, reader.next());
    if (found != log::SegmentReader::What::kEntry) break;
    const entry::EntryView& view = reader.entry();
    within_bound = view.header().op <= bound.op && view.header().base_timestamp <= bound.time;
    if (!within_bound) break;
    if (auto follows = log::check_follows(end_.head, view.header()); !follows)
      return fail(std::move(follows).error().with("file", from->path()));
    if (visit) SLUICE_CHECK(visit(view));
    buffer.insert(buffer.end(), view.bytes().begin(), view.bytes().end());
    end_ = {log::head_after(view.header()), end_.position + view.bytes().size()};
    if (buffer.size() < kCopyBufferBytes) continue;
    SLUICE_CHECK(to->write(end_.position - buffer.size(), buffer));
    buffer.clear();
  }
  if (!buffer.empty()) SLUICE_CHECK(to->write(end_.position - buffer.size(), buffer));
  if (end_.position != began_at) SLUICE_CHECK(to->sync());
  if (within_bound && slots.newest && end_.head.op < slots.newest->durable.head.op)
    return fail(log::Errc::kDamagedSegment, fmt::format("{} is corrupt or truncated at byte {}", from->path(), end_.position));
  return within_bound;
}

Result<void> LogCopier::advance(Bound bound, const Visitor& visit) {
  // Listed first: a segment that has a successor in this list is complete when it is read.
  SLUICE_TRY(const auto segments, list_segments());
  SLUICE_TRY(bool more, copy_segment(bound, visit));
  for (const Op next : segments) {
    if (!more || next > bound.op) break;
    if (next <= segment_) continue;
    if (next != end_.head.op.next())
      return fail(log::Errc::kHole, fmt::format("{}: entries between op {} and op {} are missing", source_.directory, end_.head.op, next));
    SLUICE_CHECK(write_slots(log::seal_of(segment_, end_)));
    SLUICE_CHECK(create_segment());
    SLUICE_TRY(more, copy_segment(bound, visit));
  }
  return {};
}

Result<std::uint64_t> LogCopier::finish() {
  SLUICE_CHECK(write_slots({.sequence = 1, .segment = segment_, .durable = end_, .limit = {end_.head.op, end_.head.next_offset}}));
  SLUICE_CHECK(storage_->sync_directory(target_));
  log::LogOptions copy;
  copy.directory = target_;
  copy.group = source_.group;
  copy.incarnation = source_.incarnation;
  copy.must_exist = true;
  SLUICE_TRY(const log::RecoveredLog recovered, log::recover(*storage_, copy));
  return recovered.report.bytes_verified;
}

}  // namespace sluice::backup
