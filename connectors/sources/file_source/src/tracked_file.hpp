// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "connectors/lib/readers/csv_table.hpp"
#include "docker.hpp"
#include "reading/file_content.hpp"
#include "reading/record_scanner.hpp"
#include "rotation/log_name.hpp"
#include "source_state.hpp"

namespace sluice::file_source {

struct TailOptions {
  readers::Options scan = {};
  std::uint64_t rotated_wait_ns = 0;
  std::optional<std::uint64_t> partial_line_wait_ns = {};  // nothing means never
  std::uint64_t multiline_timeout_ns = 0;
  bool is_one_off = false;  // held-back data is due as soon as the file has stopped growing
  std::shared_ptr<parquet::PartitionTypes> partition_types = std::make_shared<parquet::PartitionTypes>();  // shared by all splits
};

struct Now {
  std::uint64_t monotonic_ns = 0;
  std::int64_t wall_ns = 0;
};

// A file that is not tracked yet.
struct FoundFile {
  std::string path;  // as matched; content.path() has symbolic links resolved
  FileStatus status;
  LogName name;
  FileContent content;
  bool matched = true;        // false if it was found only as a rotation of a matching file
  Point compressed_end = {};  // the end of a compressed file's stored bytes
  std::optional<Container> container = {};
};

// One file that is being tailed: its position, whether it has unread data, and when its held-back data is due. Worker only.
class TrackedFile {
 public:
  enum class State : std::uint8_t {
    kReadable,
    kFailed,    // see error(); the next rescan retries
    kMoved,     // closed and no longer at its path, or a compressed file that changed
    kReplaced,  // truncated or overwritten
    kRetired,   // removed from the FileSet
  };

  TrackedFile(FoundFile found, const FilePosition& position, const TailOptions& options, readers::CsvColumns& csv_columns, const Now& now);
  TrackedFile(const TrackedFile&) = delete;
  TrackedFile& operator=(const TrackedFile&) = delete;

  void observe(const FileStatus& status, const Now& now);
  // Calls observe if the file is open.
  void refresh(const Now& now);
  [[nodiscard]] bool has_work(const Now& now) const;
  // Whether the survey of a CSV file must come before the next read().
  [[nodiscard]] bool needs_survey() const;
  // Continues it by one step. It opens the file and fails like read().
  void survey(const Now& now);
  // Opens the file if necessary. A failure changes state() and does not throw.
  [[nodiscard]] ScanResult read(const Now& now, readers::Consumer& consumer);
  // Returns to an earlier position().point.
  void rewind(const Point& point);
  // Frees the read-ahead of a file that has to wait for its next turn.
  void drop_read_ahead();
  // Sets kReplaced unless the open file still has the delivered content.
  void verify();
  // Calls verify if the file is open and has changed since it was read. It fails like read().
  void detect_truncation(const Now& now);
  void refresh_container() {
    if (container_) container_->refresh();
  }
  void retry();
  void retire();
  // After the host has refused a part of a block, the file yields only records. Rereading it for each block would be slow.
  void avoid_blocks() { avoids_blocks_ = true; }
  [[nodiscard]] bool avoids_blocks() const { return avoids_blocks_; }

  // A pattern matches the file under this name.
  void set_path(const std::string& path, const Now& now);
  void set_unmatched(const Now& now);
  // This file waits until `predecessor`, if any, has been read to its end once more.
  void read_after(const std::shared_ptr<TrackedFile>& predecessor);
  [[nodiscard]] bool must_wait() const;
  // The next generation of the same log.
  void set_successor(const std::shared_ptr<TrackedFile>& successor) { successor_ = successor; }
  [[nodiscard]] std::shared_ptr<TrackedFile> successor() const { return successor_.lock(); }
  // No pattern matches the file, all of it was read, and it has been unmodified for rotated_wait.
  [[nodiscard]] bool is_finished(const Now& now) const;
  [[nodiscard]] bool has_undelivered_data() const { return unread_ || scanner_ != nullptr; }
  // Decompresses an unfinished compressed file to count them.
  [[nodiscard]] std::uint64_t unread_bytes();
  // True if this is the closed file `vanished` under another name, or may be its archive.
  [[nodiscard]] bool continues(const TrackedFile& vanished) const;
  // Nothing more can be read until the file changes.
  [[nodiscard]] bool is_exhausted() const;
  // The file has stopped growing in a one-off job, and its end is still held back.
  [[nodiscard]] bool has_abandoned_end() const { return read_after_growth_ && partial_line_bytes() > 0; }
  [[nodiscard]] bool is_decompressing() const { return content_.is_compressed() && scanner_ != nullptr && !must_wait(); }
  [[nodiscard]] std::uint64_t partial_line_bytes() const { return scanner_ && !unread_ ? scanner_->partial_line_bytes() : 0; }

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] const std::string& error() const { return error_; }
  // Set if the content is at fault. The file is not read again until it changes.
  [[nodiscard]] std::optional<readers::ReadError::Cause> bad_content() const { return bad_content_; }
  [[nodiscard]] bool is_line_based() const { return !scanner_ || scanner_->is_line_based(); }
  // Everything before this offset was delivered.
  [[nodiscard]] std::uint64_t delivered_bytes() const { return readers::resume_offset({position_.point.offset, position_.point.detail}); }
  [[nodiscard]] const FilePosition& position() const { return position_; }
  [[nodiscard]] const FileStatus& status() const { return status_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const LogName& name() const { return name_; }
  [[nodiscard]] bool is_matched() const { return matched_; }
  [[nodiscard]] bool is_rotated() const { return !matched_ || renamed_ || (name_.rotated && position_.was_active); }
  // The first bytes, as last read.
  [[nodiscard]] const std::string& head() const { return head_; }
  // The key of its records: the identity, not the name.
  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] const std::optional<Container>& container() const { return container_; }
  [[nodiscard]] FileContent& content() { return content_; }

 private:
  [[nodiscard]] std::uint64_t unmodified_ns(const Now& now) const;
  [[nodiscard]] bool has_stopped_growing(const Now& now) const;
  [[nodiscard]] Flush due_flush(const Now& now) const;
  [[nodiscard]] ScanResult scan(const Now& now, readers::Consumer& consumer);
  void begin_survey(const Now& now);
  // Calls `action` with the file open, and turns its failure into state().
  void access(const std::function<void()>& action);
  void fail(std::string error);

  const TailOptions& options_;
  FileContent content_;
  readers::CsvTable csv_table_;
  FileStatus surveyed_status_;
  Point surveyed_end_;  // with `csv.survey`, of a file that is not compressed
  FilePosition position_;
  Point compressed_end_;  // the position of a finished compressed file, which a restart can verify without decompressing it
  std::string path_;
  LogName name_;
  std::optional<Container> container_;
  std::string key_;
  std::string head_;
  std::string error_;
  FileStatus status_;
  std::uint64_t quiet_since_ns_;
  std::unique_ptr<RecordScanner> scanner_;
  std::weak_ptr<TrackedFile> predecessor_;
  std::weak_ptr<TrackedFile> successor_;
  std::optional<readers::ReadError::Cause> bad_content_;
  State state_ = State::kReadable;
  bool matched_;
  bool renamed_ = false;
  bool avoids_blocks_ = false;
  bool stopped_ = false;  // has not changed since bad_content_ was found
  bool unread_ = true;
  bool read_after_growth_ = false;  // the last scan reached the end, and has_stopped_growing() was true
  bool drained_ = false;            // reached its end since a successor began to wait
};

using TrackedFilePtr = std::shared_ptr<TrackedFile>;

}  // namespace sluice::file_source
