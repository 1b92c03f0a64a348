// SPDX-License-Identifier: Apache-2.0
#include "output.hpp"

#include <fmt/format.h>

#include <system_error>

namespace sluice::file_sink {
namespace {

constexpr std::size_t kPositionBytesMax = 64 * 1024 * 1024;
// `sluice restore` keeps this many leading hex digits of the cluster id.
constexpr std::size_t kLineageDigits = 16;
constexpr int kAppendAttempts = 4;
constexpr Duration kRotationPollInterval{10};
constexpr int kPollsForNewFile = 20;
constexpr int kPollsForOtherWriter = 300;

[[noreturn]] void throw_busy(const std::string& what) {
  throw std::system_error(std::make_error_code(std::errc::device_or_resource_busy), what);
}

}  // namespace

Output::Output(OutputOptions options, const std::string& cluster, const Context& context)
    : options_(std::move(options)), context_(context) {
  if (const std::optional<std::string> text = read_file(position_path(), kPositionBytesMax)) {
    load(*text, cluster);
  } else {
    create(cluster);
  }
}

void Output::forget_offsets(const std::string& path, const offsets::PartitionList& partitions) {
  const std::string position_file = path + ".position";
  if (!status_of_path(position_file)) return;
  const ActiveFile locked(path);
  try {
    Position position = decode_position(read_file(position_file, kPositionBytesMax).value_or(""));
    std::erase_if(position.partitions, [&](const PartitionPosition& each) {
      return partitions.empty() || std::ranges::count(partitions, offsets::NamedPartition{each.stream, each.topic, each.partition}) > 0;
    });
    replace_file(position_file, encode_position(position));
  } catch (const CorruptPosition& e) {
    throw OutputMismatch(fmt::format("{} cannot be used: {}", position_file, e.what()));
  }
}

void Output::create(const std::string& cluster) {
  const std::optional<FileStatus> found = status_of_path(options_.path);
  if (found && found->size > 0) {
    throw OutputMismatch(fmt::format("{} is not empty and has no position file ({})", options_.path, position_path()));
  }
  // First: a file without a position is not ours.
  position_.cluster = cluster;
  store();
  stored_ = position_;
  open_active();
  sync_directory_of(options_.path);
}

void Output::load(const std::string& text, const std::string& cluster) {
  try {
    position_ = decode_position(text);
  } catch (const CorruptPosition& e) {
    throw OutputMismatch(fmt::format("{} cannot be used: {}", position_path(), e.what()));
  }
  if (position_.cluster.substr(0, kLineageDigits) != cluster.substr(0, kLineageDigits)) {
    throw OutputMismatch(
        fmt::format("{} belongs to cluster {}, but the records come from cluster {}", position_path(), position_.cluster, cluster));
  }
  if (position_.rotating_inode != 0) finish_rotation();
  stored_ = position_;
  if (!file_) open_active();
  sync_directory_of(options_.path);
  has_unrecorded_bytes_ = true;
  follow_external_rotation();
  if (file_->status().size > position_.length) append_pending();
  has_unrecorded_bytes_ = false;
  rotate_if_header_changed();
  if (position_.cluster == cluster) return;
  context_.log(LogLevel::kWarn,
               fmt::format("the log was restored from a backup; appending to {} from the restored offsets", options_.path));
  position_.cluster = cluster;
  for (PartitionPosition& partition : position_.partitions) partition.restored = true;
}

void Output::rotate_if_header_changed() {
  if (position_.length == 0 || options_.header.empty() || !file_->lacks_header(options_.header)) return;
  rotate_for_header();
}

void Output::set_columns(std::vector<std::string> columns, std::string header, std::int64_t now_us) {
  flush(now_us);
  if (position_.length > 0 && (columns != position_.columns || file_->lacks_header(header))) rotate_for_header();
  position_.columns = std::move(columns);
  options_.header = std::move(header);
}

void Output::rotate_for_header() {
  begin_rotation();
  finish_rotation();
  context_.log(LogLevel::kInfo,
               fmt::format("the CSV header has changed, so {} was renamed to {}", options_.path, rotated_path(position_.sequence - 1)));
}

void Output::open_active() {
  if (!file_ || !file_->is_at_path()) file_ = ActiveFile(options_.path);
}

void Output::throw_wrong_size(std::uint64_t size) const {
  throw OutputMismatch(fmt::format("{} has {} bytes, but {} says that {} bytes were written; another program has changed it", options_.path,
                                   size, position_path(), position_.length));
}

void Output::wait_for_other_writer() const {
  for (int polls = 0; file_->has_other_writer(); ++polls) {
    if (polls == kPollsForOtherWriter) throw_busy(fmt::format("another program has {} open for writing", options_.path));
    context_.wait_until_ns(time_after_ns(context_.monotonic_ns(), kRotationPollInterval));
  }
}

void Output::follow_external_rotation() {
  if (!file_->is_at_path()) {
    // logrotate's `create` fails if the new file already exists.
    for (int polls = 0; polls < kPollsForNewFile && !status_of_path(options_.path); ++polls) {
      context_.wait_until_ns(time_after_ns(context_.monotonic_ns(), kRotationPollInterval));
    }
    ActiveFile replacement(options_.path);
    if (const std::uint64_t size = replacement.status().size; size != 0 && size != position_.length) throw_wrong_size(size);
    sync_directory_of(options_.path);
    file_ = std::move(replacement);
  }
  wait_for_other_writer();
  const std::uint64_t size = file_->status().size;
  if (size == 0 && position_.length > 0) restart_empty();
  if (size < position_.length) throw_wrong_size(size);
  // Keep what another program has appended.
  if (!has_unrecorded_bytes_) position_.length = size;
}

// The new length is stored before anything is written, or a crash would leave a file that is shorter than its position.
void Output::restart_empty() {
  Position next = stored_;
  next.length = 0;
  next.begun_us = 0;
  next.rotating_inode = 0;
  replace_file(position_path(), encode_position(next));
  context_.log(LogLevel::kInfo, fmt::format("{} was rotated, truncated or deleted after {} bytes; continuing in an empty file",
                                            options_.path, position_.length));
  stored_ = std::move(next);
  position_.length = 0;
  position_.begun_us = 0;
}

std::size_t Output::append_pending() {
  for (int attempt = 0; attempt < kAppendAttempts; ++attempt) {
    has_unrecorded_bytes_ = true;
    const bool needs_header = position_.length == 0 && !pending_.empty() && !options_.header.empty();
    const std::string with_header = needs_header ? options_.header + pending_ : std::string();
    const std::string& bytes = needs_header ? with_header : pending_;
    if (file_->append_after(position_.length, bytes)) {
      wait_for_other_writer();
      const std::uint64_t size = file_->status().size;
      if (size >= position_.length + bytes.size()) {
        file_->sync();
        return bytes.size();
      }
      // The file was truncated around the write, and its copy may lack these lines.
      if (size <= bytes.size()) restart_empty();
    }
    follow_external_rotation();
  }
  throw_busy(fmt::format("another program keeps replacing or truncating {}", options_.path));
}

void Output::flush(std::int64_t now_us) {
  if (position_.rotating_inode != 0) finish_rotation();
  follow_external_rotation();
  if (!pending_.empty() || position_ != stored_) {
    const std::size_t appended = append_pending();
    Position next = position_;
    next.length += appended;
    if (next.begun_us == 0 && !pending_.empty()) next.begun_us = now_us;
    replace_file(position_path(), encode_position(next));
    pending_.clear();
    has_unrecorded_bytes_ = false;
    position_ = next;
    stored_ = std::move(next);
  }
  if (rotation_due(now_us)) {
    begin_rotation();
    finish_rotation();
  }
}

bool Output::rotation_due(std::int64_t now_us) const {
  if (position_.length == 0) return false;
  if (options_.rotate_bytes != 0 && position_.length >= options_.rotate_bytes) return true;
  return options_.rotate_interval_us != 0 && now_us - position_.begun_us >= options_.rotate_interval_us;
}

std::string Output::rotated_path(std::uint64_t sequence) const {
  return fmt::format("{}.{:06}", options_.path, sequence);
}

void Output::begin_rotation() {
  Position next = position_;
  // Someone may have put a file there.
  while (status_of_path(rotated_path(next.sequence))) ++next.sequence;
  ++next.sequence;
  next.length = 0;
  next.begun_us = 0;
  next.rotating_inode = file_->status().inode;
  replace_file(position_path(), encode_position(next));
  position_ = next;
  stored_ = std::move(next);
}

void Output::finish_rotation() {
  const std::optional<FileStatus> found = status_of_path(options_.path);
  if (found && found->inode == position_.rotating_inode) {
    // At a start nobody else may be writing it.
    if (!file_) open_active();
    rename_to(options_.path, rotated_path(position_.sequence - 1));
    sync_directory_of(options_.path);
  }
  open_active();
  sync_directory_of(options_.path);
  // It is stored with the next flush: until then the inode under the active name says that the rename is done.
  position_.rotating_inode = 0;
}

}  // namespace sluice::file_sink
