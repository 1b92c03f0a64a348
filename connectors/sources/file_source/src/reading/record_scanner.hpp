// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/line_decoder.hpp>

#include "reading/csv_rows.hpp"
#include "reading/file_content.hpp"
#include "reading/multiline.hpp"

namespace sluice::file_source {

// What happens to a line longer than max_line_bytes.
enum class LongLine : std::uint8_t { kCut, kSkip, kStop };

struct ScanOptions {
  LineOptions lines = {.cut_long_lines = true};
  LongLine long_line = LongLine::kCut;
  MultilineRule multiline = {};
  std::optional<CsvOptions> csv = {};
};

struct FileRecord {
  std::string_view text = {};
  std::uint64_t uncut_bytes = 0;  // 0 unless the line was cut
  bool partial = false;           // no newline follows it
  bool continued = false;         // the rest of a line that was delivered as partial
  bool json = false;
  std::string_view csv_error = {};
};

class RecordConsumer {
 public:
  virtual ~RecordConsumer() = default;
  // Returns false if the batch is full. The record is then offered again.
  [[nodiscard]] virtual bool consume(const FileRecord& record) = 0;
  virtual void line_skipped() = 0;
  virtual void title_skipped(std::uint64_t last_line) = 0;
};

// What to deliver at the end of the file without waiting for more.
struct Flush {
  bool partial_line = false;
  bool multiline = false;
  std::uint64_t file_size = 0;  // nothing is flushed if the file has grown beyond this size
};

enum class ScanResult : std::uint8_t {
  kEnd,      // reached the end of the file
  kFull,     // the consumer refused a record
  kMore,     // paused so that the caller can check its deadline
  kTooLong,  // stopped at a long line, with LongLine::kStop
  kChanged,  // bytes read earlier have changed; discard the scanner
};

// Turns a file into records, starting at a Point. Every read also rereads the preceding bytes and the file's head, so a file that is
// truncated meanwhile never yields a mixture of old and new content. Throws TextError, CsvError and what FileContent throws.
class RecordScanner {
 public:
  // The scanner moves `point` past each consumed record. All three arguments must outlive it.
  RecordScanner(FileContent& content, const ScanOptions& options, Point& point)
      : content_(content), options_(options), point_(point), decoder_(options.lines), consumed_(point.offset) {}

  [[nodiscard]] ScanResult scan(const Flush& flush, RecordConsumer& consumer);

  // After kEnd: what is held back. A scanner that holds nothing back must be discarded.
  [[nodiscard]] std::uint64_t partial_line_bytes() const { return decoder_.pending_bytes() + (csv_ ? csv_->open_row_bytes() : 0); }
  [[nodiscard]] bool has_multiline() const { return group_.lines > 0; }
  [[nodiscard]] const std::string& head() const { return head_; }

 private:
  // The lines of a multiline record so far.
  struct Group {
    std::string text;
    std::uint32_t lines = 0;
    std::uint64_t end_offset = 0;
    Point end;  // computed before the window moves past end_offset
    bool partial = false;
  };

  [[nodiscard]] bool start();
  [[nodiscard]] std::optional<std::size_t> read_chunk();
  [[nodiscard]] ScanResult drain(RecordConsumer& consumer);
  [[nodiscard]] ScanResult offer(const DecodedLine& line, RecordConsumer& consumer);
  [[nodiscard]] bool emit_group(RecordConsumer& consumer);
  [[nodiscard]] ScanResult finish(const Flush& flush, RecordConsumer& consumer);
  void advance(std::uint64_t offset);
  void update_points();
  void keep_only_tail();

  void reread_csv_header();
  [[nodiscard]] ScanResult offer_csv(const DecodedLine& line, RecordConsumer& consumer);
  [[nodiscard]] bool emit_csv(std::uint64_t end_offset, bool partial, RecordConsumer& consumer);
  [[nodiscard]] bool finish_csv(RecordConsumer& consumer);
  [[noreturn]] void stop_at_csv_row(std::string_view problem);

  FileContent& content_;
  const ScanOptions& options_;
  Point& point_;
  LineDecoder decoder_;
  std::uint64_t consumed_;  // point_ catches up once per chunk, because hashing per line is too slow
  std::string head_;
  std::string window_;  // the current chunk and the bytes just before it
  std::uint64_t window_end_ = 0;
  std::optional<DecodedLine> refused_;
  Group group_;
  std::optional<CsvRows> csv_;
  std::optional<CsvRows::Step> csv_step_;  // kept while the consumer refuses the row
  bool started_ = false;
  bool mid_line_ = false;
  bool finished_ = false;
};

// The point after the last complete line, for start_at = "end".
[[nodiscard]] Point last_line_end(FileContent& content, const LineOptions& options);

}  // namespace sluice::file_source
