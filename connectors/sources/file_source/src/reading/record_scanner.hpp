// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "connectors/lib/parquet/partition_columns.hpp"
#include "connectors/lib/readers/reader.hpp"
#include "reading/file_content.hpp"

namespace sluice::file_source {

// What to deliver at the end of the file without waiting for more.
struct Flush {
  bool partial_line = false;
  bool multiline = false;
  std::uint64_t file_size = 0;  // nothing is flushed if the file has grown beyond this size
};

// The next generation of a rotated log. It can start with the rest of a container message.
struct Successor {
  const FileContent* content = nullptr;  // null if there is none
  Point* point = nullptr;                // moves past the lines that the scanner uses
};

enum class ScanResult : std::uint8_t {
  kEnd,      // reached the end of the file
  kFull,     // the consumer refused a record
  kMore,     // paused so that the caller can check its deadline
  kTooLong,  // stopped at a long line, with LongLine::kStop
  kChanged,  // bytes read earlier have changed, or the format changes here; discard the scanner
};

class ParquetScanner;

// Feeds a file to a Reader, starting at a Point. Every read also rereads the preceding bytes and the file's head, so a file that is
// truncated meanwhile never yields a mixture of old and new content. Throws what Reader and FileContent throw.
class RecordScanner {
 public:
  // The scanner moves `point` past each consumed record. All arguments must outlive it.
  RecordScanner(FileContent& content, const readers::Options& options, Point& point, readers::CsvTable* csv_table = nullptr,
                std::vector<parquet::PartitionColumn> partitions = {});
  ~RecordScanner();

  [[nodiscard]] ScanResult scan(const Flush& flush, readers::Consumer& consumer, const Successor& successor = {});

  // After kEnd: what is held back. A scanner that holds nothing back must be discarded.
  [[nodiscard]] std::uint64_t partial_line_bytes() const { return parquet_ ? 0 : reader_.held().unfinished_bytes; }
  [[nodiscard]] bool has_multiline() const { return reader_.held().group; }
  // The successor must not be read yet, because it does not have the rest of a message yet.
  [[nodiscard]] bool awaits_successor() const { return awaits_successor_; }
  [[nodiscard]] bool is_line_based() const { return !parquet_ && reader_.is_line_based(); }
  // Null unless a scan has found a Parquet file.
  [[nodiscard]] const ParquetScanner* parquet() const { return parquet_.get(); }
  [[nodiscard]] const std::string& head() const { return head_; }

 private:
  [[nodiscard]] bool start();
  void detect_parquet();
  [[nodiscard]] ScanResult read_on(const Flush& flush, readers::Consumer& consumer, const Successor& successor);
  [[nodiscard]] std::optional<std::size_t> read_chunk();
  [[nodiscard]] ScanResult finish(const Flush& flush, readers::Consumer& consumer, const Successor& successor);
  [[nodiscard]] readers::Step complete_from(const Successor& successor, readers::Consumer& consumer);
  void update_points();
  void keep_only_tail();

  FileContent& content_;
  const readers::Options& options_;
  Point& point_;  // catches up once per chunk, because hashing per record is too slow
  readers::Reader reader_;
  std::unique_ptr<ParquetScanner> parquet_;           // replaces reader_
  std::vector<parquet::PartitionColumn> partitions_;  // for a Parquet file
  Point group_end_;                                   // computed before the window moves past it
  std::string head_;
  std::string window_;  // the current chunk and the bytes just before it
  std::uint64_t window_end_ = 0;
  bool started_ = false;
  bool finished_ = false;
  bool awaits_successor_ = false;
};

// The point after the last complete record, for start_from = "latest". `is_finished` also counts a last line without a newline.
[[nodiscard]] Point last_record_end(FileContent& content, const readers::Options& options, bool is_finished = false);

}  // namespace sluice::file_source
