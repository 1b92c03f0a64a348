// SPDX-License-Identifier: Apache-2.0
#include "core/backup/log_copier.hpp"

#include "core/log/format/chain.hpp"
#include "core/log/recovery/recovery_plan.hpp"

namespace sluice::backup {
namespace {

constexpr std::size_t kCopyBufferBytes = 1U << 20;

}  // namespace

Result<void> LogCopier::start() {
  SLUICE_CHECK(follower_.start());
  end_.head = follower_.head();
  SLUICE_CHECK(storage_->make_directories(target_));
  SLUICE_CHECK(create_segment());
  copied_ = end_;
  // Read after the follower has listed the segments, these files cover every segment that was deleted by then.
  return copy_state_files();
}

Result<void> LogCopier::copy_state_files() {
  const std::string& source = follower_.source().directory;
  const auto checkpoint = storage::read_file(*storage_, source + "/" + log::kCheckpointName, log::kCheckpointFileBytesMax);
  if (checkpoint) return storage::replace_file(*storage_, target_, log::kCheckpointName, *checkpoint);
  if (storage::is_absent(checkpoint.error())) return {};
  return fail(checkpoint.error());
}

Result<storage::FilePtr> LogCopier::open_segment(storage::OpenMode mode) const {
  return storage_->open(target_ + "/" + log::segment_name(segment_), mode);
}

Result<void> LogCopier::create_segment() {
  segment_ = end_.head.op.next();
  end_.position = log::kSegmentPageBytes;
  SLUICE_TRY(const auto file, open_segment(storage::OpenMode::kCreateNew));
  const log::LogOptions& source = follower_.source();
  SLUICE_CHECK(file->write(0, log::encode_segment_page(log::page_after(end_.head, source.group, source.incarnation))));
  return file->sync();
}

Result<void> LogCopier::write_slots(const log::Frontier& frontier) {
  SLUICE_CHECK(flush());
  SLUICE_TRY(const auto file, open_segment(storage::OpenMode::kReadWrite));
  const std::size_t slots = frontier.kind == log::Frontier::Kind::kSealed ? log::kFrontierSlots : 1;
  for (std::size_t slot = 0; slot < slots; ++slot) SLUICE_CHECK(file->write(log::frontier_position(slot), log::encode_frontier(frontier)));
  return file->sync();
}

Result<void> LogCopier::write(const entry::EntryView& view) {
  buffer_.insert(buffer_.end(), view.bytes().begin(), view.bytes().end());
  end_ = {log::head_after(view.header()), end_.position + view.bytes().size()};
  return buffer_.size() < kCopyBufferBytes ? Result<void>() : write_buffer();
}

Result<void> LogCopier::write_buffer() {
  if (!dirty_) {
    SLUICE_TRY(dirty_, open_segment(storage::OpenMode::kReadWrite));
  }
  SLUICE_CHECK(dirty_->write(end_.position - buffer_.size(), buffer_));
  buffer_.clear();
  return {};
}

Result<void> LogCopier::flush() {
  if (!buffer_.empty()) SLUICE_CHECK(write_buffer());
  buffer_ = ByteVector();  // a backup has one copier for each partition
  return dirty_ ? std::exchange(dirty_, nullptr)->sync() : Result<void>();
}

Result<void> LogCopier::advance(Bound bound, const Visitor& visit) {
  if (end_ != copied_) {
    SLUICE_CHECK(flush());
    SLUICE_TRY(dirty_, open_segment(storage::OpenMode::kReadWrite));
    SLUICE_CHECK(dirty_->truncate(copied_.position));
    end_ = copied_;
  }
  const auto copy = [&](const entry::EntryView& view) -> Result<void> {
    if (visit) SLUICE_CHECK(visit(view));
    return write(view);
  };
  const auto roll = [this]() -> Result<void> {
    SLUICE_CHECK(write_slots(log::seal_of(segment_, end_)));
    return create_segment();
  };
  SLUICE_CHECK(follower_.advance(bound, copy, roll));
  copied_ = end_;
  return flush();
}

Result<void> LogCopier::append(entry::EntryDraft draft, const entry::EntryHeader& original) {
  const entry::SharedEntry stamped = std::move(draft).stamp({.group = original.group,
                                                             .incarnation = original.incarnation,
                                                             .op = end_.head.op.next(),
                                                             .parent = end_.head.id,
                                                             .commit = end_.head.op,
                                                             .view = original.view,
                                                             .base_offset = original.base_offset,
                                                             .timestamp = original.base_timestamp,
                                                             .must_sync = original.has(entry::flag::kMustSync),
                                                             .first_of_segment = end_.position == log::kSegmentPageBytes});
  SLUICE_CHECK(log::check_follows(end_.head, stamped.header()));
  return write(stamped.view);
}

Result<std::uint64_t> LogCopier::finish() {
  SLUICE_CHECK(write_slots({.sequence = 1, .segment = segment_, .durable = end_, .limit = {end_.head.op, end_.head.next_offset}}));
  SLUICE_CHECK(storage_->sync_directory(target_));
  log::LogOptions copy;
  copy.directory = target_;
  copy.group = follower_.source().group;
  copy.incarnation = follower_.source().incarnation;
  copy.must_exist = true;
  SLUICE_TRY(const log::RecoveredLog recovered, log::recover(*storage_, copy));
  return recovered.report.bytes_verified;
}

}  // namespace sluice::backup
