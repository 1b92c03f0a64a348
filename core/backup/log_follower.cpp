// SPDX-License-Identifier: Apache-2.0
#include "core/backup/log_follower.hpp"

#include <fmt/format.h>

#include "core/log/format/chain.hpp"
#include "core/log/format/frontier.hpp"
#include "core/log/read/segment_reader.hpp"
#include "core/log/recovery/recovery_plan.hpp"

namespace sluice::backup {

log::LogOptions log_at(const std::string& data_dir, node::GroupDirectory group) {
  log::LogOptions out;
  out.directory = node::group_path(data_dir, group);
  out.group = group.group;
  out.incarnation = group.incarnation;
  out.verify_sealed = false;  // the follower verifies every entry
  return out;
}

Result<std::vector<Op>> LogFollower::list_segments() const {
  SLUICE_TRY(const auto names, storage_->list(source_.directory));
  std::vector<Op> out;
  for (const std::string& name : names) {
    if (const auto op = log::parse_segment_name(name, ".log")) out.push_back(*op);
  }
  if (out.empty()) return fail(Errc::kNotFound, source_.directory + " has no segment files");
  return out;
}

Result<void> LogFollower::start() {
  SLUICE_TRY(const auto segments, list_segments());
  SLUICE_CHECK(log::judge_marker(*storage_, source_));
  SLUICE_TRY(const auto file, storage_->open(source_.directory + "/" + log::segment_name(segments.front()), storage::OpenMode::kRead));
  ByteVector bytes(log::kSegmentPageBytes);
  SLUICE_TRY(const std::size_t got, file->read(0, bytes));
  if (got < bytes.size()) return fail(Errc::kNotFound, file->path() + " has no complete header");
  auto page = log::decode_segment_page(bytes);
  if (!page) return fail(std::move(page).error().with("file", file->path()));
  end_ = {log::head_before(*page), log::kSegmentPageBytes};
  segment_ = end_.head.op.next();
  return {};
}

Result<bool> LogFollower::read_segment(Bound bound, const Visitor& visit) {
  SLUICE_TRY(const auto file, storage_->open(source_.directory + "/" + log::segment_name(segment_), storage::OpenMode::kRead));
  // The durable watermark is read first. Bad bytes below it are corruption; above it they are a write in progress.
  SLUICE_TRY(const log::SegmentSlots slots, log::read_slots(*file, segment_));
  SLUICE_TRY(const std::uint64_t size, file->size());
  log::SegmentReader reader(*file, end_.position, size);
  // Nothing beyond the bound is read, because a replica may be truncating it.
  while (end_.head.op < bound.op) {
    SLUICE_TRY(const auto found, reader.next());
    if (found != log::SegmentReader::What::kEntry) {
      if (!slots.newest || end_.head.op >= slots.newest->durable.head.op) return true;
      return fail(log::Errc::kDamagedSegment, fmt::format("{} is corrupt or truncated at byte {}", file->path(), end_.position));
    }
    const entry::EntryView& view = reader.entry();
    if (view.header().base_timestamp > bound.time) break;
    if (auto follows = log::check_follows(end_.head, view.header()); !follows)
      return fail(std::move(follows).error().with("file", file->path()));
    SLUICE_CHECK(visit(view));
    end_ = {log::head_after(view.header()), end_.position + view.bytes().size()};
  }
  return false;
}

Result<void> LogFollower::advance(Bound bound, const Visitor& visit, const OnRoll& on_roll) {
  if (end_.head.op >= bound.op) return {};
  // Listed first: a segment that has a successor in this list is complete when it is read.
  SLUICE_TRY(const auto segments, list_segments());
  SLUICE_TRY(bool more, read_segment(bound, visit));
  for (const Op next : segments) {
    if (!more || next > bound.op) break;
    if (next <= segment_) continue;
    if (next != end_.head.op.next())
      return fail(log::Errc::kHole, fmt::format("{}: entries between op {} and op {} are missing", source_.directory, end_.head.op, next));
    if (on_roll) SLUICE_CHECK(on_roll());
    segment_ = next;
    end_.position = log::kSegmentPageBytes;
    SLUICE_TRY(more, read_segment(bound, visit));
  }
  return {};
}

}  // namespace sluice::backup
