// SPDX-License-Identifier: Apache-2.0
#include "tracked_file.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <system_error>

#include "connectors/lib/readers/input_list.hpp"

namespace sluice::file_source {
namespace {

// An old modification time counts only after the file was seen unchanged for this long, because a file server's clock may be wrong.
constexpr std::uint64_t kTrustModifiedTimeNs = 1'000'000'000;
// A one-off job counts a file as growing for this long after its last change.
constexpr std::uint64_t kGrowingNs = 2'000'000'000;
// A JSON document is surveyed again after such a pause. It grows with the size, which limits the surveys' share of the time.
constexpr std::uint64_t kDocumentPauseNs = 1'000'000'000;
constexpr std::uint64_t kDocumentPauseNsPerByte = 100;

const char* format_clause(readers::ReadError::Cause cause) {
  if (cause == readers::ReadError::Cause::kCsv) return " as CSV";
  if (cause == readers::ReadError::Cause::kJson) return " as JSON";
  if (cause == readers::ReadError::Cause::kParquet) return " as Parquet";
  return cause == readers::ReadError::Cause::kAvro ? " as Avro" : "";
}

}  // namespace

TrackedFile::TrackedFile(FoundFile found, const FilePosition& position, const TailOptions& options, readers::CsvColumns& csv_columns,
                         const Now& now)
    : options_(options),
      content_(std::move(found.content)),
      csv_table_(options.scan, content_.path(), {position.point.offset, position.point.detail}, csv_columns),
      position_(position),
      compressed_end_(found.compressed_end),
      path_(std::move(found.path)),
      name_(found.name),
      container_(std::move(found.container)),
      key_(fmt::format("{:x}-{:x}-{}", position.id.device, position.id.inode, position.serial)),
      status_(found.status),
      quiet_since_ns_(now.monotonic_ns),
      matched_(found.matched) {
  options_.partition_types->observe(readers::stable_path(options_.scan.list.get(), path_));
  content_.release_buffers();
}

void TrackedFile::observe(const FileStatus& status, const Now& now) {
  if (status == status_) return;
  // A compressed file that changed has to be identified again.
  if (content_.is_compressed() && status.linked && state_ == State::kReadable) state_ = State::kMoved;
  stopped_ = stopped_ && status.size == status_.size && status.modified_ns == status_.modified_ns;
  status_ = status;
  quiet_since_ns_ = now.monotonic_ns;
  unread_ = true;
}

void TrackedFile::refresh(const Now& now) {
  if (state_ != State::kReadable || !content_.is_open()) return;
  try {
    observe(content_.status(), now);
  } catch (const std::system_error& e) {
    // On NFS, the handle of a file that another client deleted is stale for good.
    content_.close();
    fail(e.what());
  }
}

std::uint64_t TrackedFile::unmodified_ns(const Now& now) const {
  const std::uint64_t quiet_ns = now.monotonic_ns - quiet_since_ns_;
  if (quiet_ns < kTrustModifiedTimeNs || now.wall_ns <= status_.modified_ns) return quiet_ns;
  return std::max(quiet_ns, static_cast<std::uint64_t>(now.wall_ns) - static_cast<std::uint64_t>(status_.modified_ns));
}

// A program that buffers its output can leave half a line in the file for minutes.
bool TrackedFile::has_stopped_growing(const Now& now) const {
  return options_.is_one_off && scanner_ && unmodified_ns(now) >= kGrowingNs && !(content_.is_open() && has_writer(content_.handle()));
}

Flush TrackedFile::due_flush(const Now& now) const {
  if (content_.is_compressed()) return {.partial_line = true, .multiline = true, .file_size = UINT64_MAX};
  const std::uint64_t quiet_ns = now.monotonic_ns - quiet_since_ns_;
  const bool abandoned = (is_rotated() || (scanner_ && scanner_->awaits_successor())) && quiet_ns >= options_.rotated_wait_ns;
  const std::uint64_t pause_ns =
      csv_table_.is_undecided() ? kDocumentPauseNs + (status_.size * kDocumentPauseNsPerByte) : options_.multiline_timeout_ns;
  return {.partial_line = abandoned || (options_.partial_line_wait_ns && unmodified_ns(now) >= *options_.partial_line_wait_ns),
          .multiline = abandoned || (quiet_ns >= pause_ns && (options_.is_one_off || !csv_table_.awaits_row())),
          .file_size = status_.size};
}

bool TrackedFile::is_exhausted() const {
  if (stopped_ || state_ == State::kFailed) return true;
  return state_ == State::kReadable && !unread_ && (!scanner_ || read_after_growth_ || content_.is_compressed());
}

bool TrackedFile::has_work(const Now& now) const {
  if (state_ != State::kReadable || stopped_) return false;
  if (unread_ || !scanner_) return unread_;
  if (scanner_->awaits_successor() || (!read_after_growth_ && has_stopped_growing(now))) return true;
  const Flush flush = due_flush(now);
  return (flush.partial_line && scanner_->partial_line_bytes() > 0) || (flush.multiline && scanner_->has_multiline());
}

ScanResult TrackedFile::read(const Now& now, readers::Consumer& consumer) {
  ScanResult result = ScanResult::kEnd;
  access([&] { result = scan(now, consumer); });
  return result;
}

void TrackedFile::access(const std::function<void()>& action) {
  try {
    if (content_.open()) return action();
    state_ = State::kMoved;
  } catch (const std::system_error& e) {
    fail(e.what());
  } catch (const GzipError& e) {
    fail(fmt::format("cannot read {}: {}", path_, e.what()));
  } catch (const readers::ReadError& e) {
    fail(fmt::format("cannot read {}{}: {}", path_, format_clause(e.cause()), e.what()));
    bad_content_ = e.cause();
    stopped_ = true;
  } catch (const TextError& e) {
    fail(fmt::format("cannot read {}: {}", path_, e.what()));
    // The file was empty when it was found, and has to be classified again.
    if (e.cause() == TextError::Cause::kCompressed && !content_.is_compressed()) state_ = State::kReplaced;
  }
}

ScanResult TrackedFile::scan(const Now& now, readers::Consumer& consumer) {
  ScanResult result = ScanResult::kEnd;
  if (!content_.is_compressed() || position_.point != compressed_end_) {
    // Until a row is read, no position shows that the file was overwritten.
    if (!scanner_ && position_.point.offset == 0 && surveyed_end_.offset > 0 && !content_.contains(surveyed_end_)) {
      csv_table_.forget_layout();
      surveyed_end_ = {};
    }
    // The file has changed since the others were surveyed.
    if (needs_survey()) return ScanResult::kMore;
    if (!scanner_)
      scanner_ =
          std::make_unique<RecordScanner>(content_, options_.scan, position_.point, &csv_table_,
                                          options_.partition_types->columns_of(readers::stable_path(options_.scan.list.get(), path_)));
    const TrackedFilePtr next = successor_.lock();
    const bool has_next = next && next->state_ != State::kRetired && !next->scanner_;
    Flush flush = due_flush(now);
    // Only a scan that starts at the held-back end needs to ask.
    const bool is_final = !unread_ && has_stopped_growing(now);
    flush.multiline = flush.multiline || is_final;
    flush.partial_line = flush.partial_line || (is_final && (options_.partial_line_wait_ns || is_rotated()));
    result = scanner_->scan(flush, consumer, has_next ? Successor{&next->content_, &next->position_.point} : Successor{});
    read_after_growth_ = is_final && result == ScanResult::kEnd;
    if (result != ScanResult::kChanged) head_ = scanner_->head();
  }
  error_.clear();
  bad_content_.reset();
  unread_ = result != ScanResult::kEnd;
  if (result == ScanResult::kChanged || result == ScanResult::kTooLong) {
    scanner_.reset();
    verify();
  }
  if (unread_) return result;
  drained_ = !scanner_ || !scanner_->awaits_successor();
  if (scanner_ && scanner_->partial_line_bytes() == 0 && !scanner_->has_multiline()) scanner_.reset();
  if (content_.is_compressed()) position_.point = compressed_end_;
  content_.release_buffers();
  return result;
}

bool TrackedFile::needs_survey() const {
  if (!csv_table_.needs_survey() || state_ != State::kReadable || stopped_) return false;
  // A restart does not read finished files again.
  return content_.is_compressed() ? position_.point != compressed_end_ : position_.point.offset < status_.size;
}

void TrackedFile::begin_survey(const Now& now) {
  surveyed_status_ = content_.status();
  const bool has_layout = options_.scan.csv.survey;
  if (has_layout && !content_.is_compressed()) surveyed_end_ = content_.point_at(surveyed_status_.size).value_or(Point{});
  // A scanner cannot adopt a layout.
  if (has_layout) rewind(position_.point);
  const bool is_complete = due_flush(now).partial_line || (options_.is_one_off && !(has_layout && has_writer(content_.handle())));
  auto read = [this, chunk = std::string()](std::uint64_t offset, std::uint64_t limit) mutable {
    chunk.resize(std::min<std::uint64_t>(limit, kChunkBytes));
    const std::size_t size = read_at(content_.handle(), path_, chunk.data(), chunk.size(), offset);
    if (size == 0) throw std::runtime_error("it was truncated while it was read");
    return std::string_view(chunk.data(), size);
  };
  csv_table_.begin_survey({.name = content_.path(),
                           .shown = path_,
                           .size = surveyed_status_.size,
                           .read = std::move(read),
                           .compression = content_.is_compressed() ? readers::Compression::kAuto : readers::Compression::kNone},
                          !is_complete, position_.point.offset > 0);
}

void TrackedFile::survey(const Now& now) {
  access([&] {
    if (!csv_table_.is_surveying()) begin_survey(now);
    csv_table_.continue_survey();
  });
  // The fault may have been corrected during the survey.
  stopped_ = stopped_ && status_.size == surveyed_status_.size && status_.modified_ns == surveyed_status_.modified_ns;
}

void TrackedFile::verify() {
  if (!content_.contains(position_.point)) state_ = State::kReplaced;
}

void TrackedFile::detect_truncation(const Now& now) {
  refresh(now);
  if (state_ == State::kReadable && unread_ && content_.is_open() && !content_.is_compressed()) access([&] { verify(); });
}

std::uint64_t TrackedFile::unread_bytes() {
  std::uint64_t size = status_.size;
  if (content_.is_compressed()) {
    if (position_.point == compressed_end_) return 0;
    try {
      size = content_.end_point().offset;
    } catch (const std::exception&) {
      return size;  // the stored size is the best estimate
    }
  }
  return size - std::min(size, delivered_bytes());
}

bool TrackedFile::continues(const TrackedFile& vanished) const {
  if (status_.id == vanished.status_.id && status_.created_ns == vanished.status_.created_ns) return true;
  if (vanished.position_.point.offset > 0) return position_.serial == vanished.position_.serial;
  return content_.is_compressed() && position_.family == vanished.position_.family && status_.modified_ns >= vanished.status_.modified_ns;
}

void TrackedFile::fail(std::string error) {
  state_ = State::kFailed;
  error_ = std::move(error);
  bad_content_.reset();
  scanner_.reset();
  unread_ = true;
}

void TrackedFile::retry() {
  if (state_ == State::kFailed) state_ = State::kReadable;
}

void TrackedFile::retire() {
  state_ = State::kRetired;
  scanner_.reset();
  content_.close();
}

void TrackedFile::rewind(const Point& point) {
  scanner_.reset();
  position_.point = point;
  unread_ = true;
  drained_ = false;
  stopped_ = false;
}

void TrackedFile::drop_read_ahead() {
  if (unread_ && !content_.is_compressed()) scanner_.reset();
}

void TrackedFile::set_path(const std::string& path, const Now& now) {
  if (matched_ && path == path_) return;
  content_.set_path(real_path(path));
  name_ = parse_log_name(content_.path());
  renamed_ = name_.rotated || name_.family != position_.family;
  path_ = path;
  matched_ = true;
  quiet_since_ns_ = now.monotonic_ns;
}

void TrackedFile::set_unmatched(const Now& now) {
  // The writer may append until it is told to reopen its log, however long the file was idle before.
  if (matched_) quiet_since_ns_ = now.monotonic_ns;
  matched_ = false;
}

void TrackedFile::read_after(const TrackedFilePtr& predecessor) {
  predecessor_ = predecessor;
  if (!predecessor) return;
  predecessor->drained_ = false;
  predecessor->unread_ = true;
}

bool TrackedFile::must_wait() const {
  const TrackedFilePtr other = predecessor_.lock();
  return other && !other->drained_ && !other->stopped_ && other->state_ != State::kFailed && other->state_ != State::kRetired;
}

bool TrackedFile::is_finished(const Now& now) const {
  // An operator clears the condition of an unreadable file by deleting or moving it. A rotated one is found again by its name.
  if (!matched_ && stopped_ && (!status_.linked || !name_.rotated)) return true;
  return !matched_ && !has_undelivered_data() && now.monotonic_ns - quiet_since_ns_ >= options_.rotated_wait_ns;
}

}  // namespace sluice::file_source
