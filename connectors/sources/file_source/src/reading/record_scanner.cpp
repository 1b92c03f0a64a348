// SPDX-License-Identifier: Apache-2.0
#include "reading/record_scanner.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "reading/parquet_scanner.hpp"

namespace sluice::file_source {
namespace {

constexpr int kChunksPerScan = 512;
constexpr std::size_t kWidestCodeUnit = 4;
// A record can end up to one incomplete code unit before the chunk that completes it.
constexpr std::size_t kOverlapBytes = kFingerprintBytes + kWidestCodeUnit;
constexpr std::size_t kReviewChunkBytes = 4096;

// In UTF-16LE and UTF-32LE, NUL bytes follow the LF or CR byte. The start of a file counts as a line end.
char last_character(std::string_view bytes) {
  const std::size_t last = bytes.find_last_not_of('\0');
  return last == std::string_view::npos ? '\n' : bytes[last];
}

ScanResult to_scan_result(readers::Step step) {
  if (step == readers::Step::kFull) return ScanResult::kFull;
  if (step == readers::Step::kTooLong) return ScanResult::kTooLong;
  return step == readers::Step::kRestart ? ScanResult::kChanged : ScanResult::kMore;
}

struct Discard final : readers::Consumer {
  bool accepts = false;
  bool consume(const readers::Record& /*record*/) override { return accepts; }
};

Point last_line_end(FileContent& content, const LineOptions& options) {
  const std::uint64_t size = content.status().size;
  const std::uint64_t start = (size - std::min<std::uint64_t>(size, kChunkBytes)) / kWidestCodeUnit * kWidestCodeUnit;
  const std::string tail = content.read(start, size - start);
  LineDecoder decoder(options);
  decoder.resume(content.read(0, kFingerprintBytes), start);
  decoder.feed(tail);
  std::uint64_t end = start == 0 ? 0 : size;
  while (const auto line = decoder.next()) end = line->end_offset;
  return content.point_at(end).value_or(Point{});
}

}  // namespace

RecordScanner::RecordScanner(FileContent& content, const readers::Options& options, Point& point, readers::CsvTable* csv_table,
                             std::vector<parquet::PartitionColumn> partitions)
    : content_(content),
      options_(options),
      point_(point),
      reader_(options, content.path(), {point.offset, point.detail}, csv_table),
      partitions_(std::move(partitions)) {}

RecordScanner::~RecordScanner() = default;

void RecordScanner::detect_parquet() {
  const bool undecided = point_.offset == 0 && !content_.is_compressed();
  const std::string head = undecided ? content_.read(0, readers::kParquetHeadBytes) : std::string();
  if (!readers::is_parquet(options_, content_.path(), head, {point_.offset, point_.detail})) return;
  if (content_.is_compressed()) throw readers::ReadError(readers::ReadError::Cause::kParquet, "the whole file is compressed; unpack it");
  head_ = content_.read(0, kFingerprintBytes);
  parquet_ = std::make_unique<ParquetScanner>(content_, point_, partitions_, options_);
}

bool RecordScanner::start() {
  window_end_ = readers::resume_offset({point_.offset, point_.detail});
  const bool replays = window_end_ < point_.offset;
  // A compressed file is not verified twice, because seeking in it is slow.
  if ((replays || !content_.is_compressed()) && !content_.contains(point_)) return false;
  for (std::uint64_t offset = 0; reader_.needs_review();) {
    const std::string chunk =
        content_.read(offset, std::min<std::uint64_t>(offset == 0 ? kFingerprintBytes : kReviewChunkBytes, window_end_ - offset));
    if (chunk.empty()) return false;
    offset += chunk.size();
    reader_.review(chunk);
  }
  if (point_.offset == 0 && !content_.is_compressed() && options_.lines.encoding != "binary") {
    window_end_ = leading_hole_bytes(content_.handle());
    reader_.skip_hole(window_end_);
  }
  const std::size_t edge = std::min<std::uint64_t>(window_end_, kFingerprintBytes);
  head_ = content_.read(0, edge);
  window_ = content_.read(window_end_ - edge, edge);
  if (head_.size() < edge || window_.size() < edge) return false;
  if (!replays && make_point(point_.offset, head_, window_).fingerprint != point_.fingerprint) return false;
  const char last = last_character(window_);
  // After a CR that an LF has followed since, the line end is a CRLF.
  reader_.begin({.last = last, .after_return = last == '\r' && (content_.is_compressed() || content_.read(window_end_, 1) != "\n")});
  started_ = true;
  return true;
}

void RecordScanner::keep_only_tail() {
  window_.erase(0, window_.size() - std::min<std::uint64_t>(window_.size(), kOverlapBytes + reader_.held().undecided_bytes));
}

std::optional<std::size_t> RecordScanner::read_chunk() {
  keep_only_tail();
  const std::string tail = window_;
  // A compressed stream cannot step back cheaply. Its checksum guards it instead.
  const std::size_t kept = content_.is_compressed() ? tail.size() : 0;
  window_.resize(tail.size() + kChunkBytes);
  window_.resize(kept + content_.read(window_end_ - tail.size() + kept, window_.data() + kept, window_.size() - kept));
  if (!window_.starts_with(tail) || content_.read(0, head_.size()) != head_) return std::nullopt;
  const std::string_view chunk = std::string_view(window_).substr(tail.size());
  head_.append(chunk.substr(0, kFingerprintBytes - head_.size()));
  window_end_ += chunk.size();
  reader_.feed(chunk);
  return chunk.size();
}

ScanResult RecordScanner::scan(const Flush& flush, readers::Consumer& consumer, const Successor& successor) {
  if (!parquet_) detect_parquet();
  if (parquet_) return parquet_->scan(consumer);
  if (!started_ && !start()) return ScanResult::kChanged;
  try {
    return read_on(flush, consumer, successor);
  } catch (const readers::ReadError&) {
    // The records before the error are already in the batch.
    update_points();
    throw;
  }
}

ScanResult RecordScanner::read_on(const Flush& flush, readers::Consumer& consumer, const Successor& successor) {
  bool at_end = finished_;
  for (int chunks = 0;; ++chunks) {
    const ScanResult result = to_scan_result(reader_.drain(consumer));
    update_points();
    if (result != ScanResult::kMore) return result;
    if (at_end) return finish(flush, consumer, successor);
    if (chunks == kChunksPerScan) return ScanResult::kMore;
    const std::optional<std::size_t> size = read_chunk();
    if (!size) return ScanResult::kChanged;
    at_end = *size < kChunkBytes;
  }
}

ScanResult RecordScanner::finish(const Flush& flush, readers::Consumer& consumer, const Successor& successor) {
  const bool unchanged = window_end_ <= flush.file_size;
  readers::Step step = reader_.flush({}, consumer);
  if (step == readers::Step::kMore) step = complete_from(successor, consumer);
  awaits_successor_ = step == readers::Step::kWaiting;
  if (to_scan_result(step) == ScanResult::kMore) {
    finished_ = finished_ || (unchanged && flush.partial_line && partial_line_bytes() > 0);
    awaits_successor_ = awaits_successor_ && !finished_;
    step = reader_.flush({.end = finished_, .groups = unchanged && flush.multiline}, consumer);
  }
  update_points();
  if (const ScanResult result = to_scan_result(step); result != ScanResult::kMore) return result;
  keep_only_tail();
  window_.shrink_to_fit();
  reader_.feed({});
  return ScanResult::kEnd;
}

readers::Step RecordScanner::complete_from(const Successor& successor, readers::Consumer& consumer) {
  if (successor.content == nullptr || !reader_.held().message_parts) return readers::Step::kMore;
  const std::size_t limit = 2 * options_.lines.max_line_bytes + kChunkBytes;
  std::string head;
  try {
    FileContent next = successor.content->reopened();
    if (!next.open()) return readers::Step::kWaiting;
    head = next.read(0, next.is_compressed() ? limit : std::min<std::uint64_t>(limit, next.status().size));
  } catch (const std::runtime_error&) {
    return readers::Step::kMore;  // the successor reports its own errors
  }
  readers::Position position{successor.point->offset, successor.point->detail};
  const readers::Step step = reader_.complete_from(head, position, consumer);
  if (position.offset != successor.point->offset) {
    *successor.point = make_point(position.offset, head, std::string_view(head).substr(0, position.offset));
  }
  successor.point->detail = position.detail;
  return step == readers::Step::kWaiting && head.size() == limit ? readers::Step::kMore : step;
}

void RecordScanner::update_points() {
  const auto point_at = [&](std::uint64_t offset) {
    if (offset == group_end_.offset) return group_end_;
    return make_point(offset, head_, std::string_view(window_).substr(0, window_.size() - (window_end_ - offset)));
  };
  const readers::Position position = reader_.position();
  if (position.offset != point_.offset) point_ = point_at(position.offset);
  point_.detail = position.detail;
  if (const std::uint64_t offset = reader_.held().group_end; offset > 0) group_end_ = point_at(offset);
}

Point last_record_end(FileContent& content, const readers::Options& options, bool is_finished) {
  Point point;
  Discard discard;
  try {
    RecordScanner scanner(content, options, point);
    ScanResult result = scanner.scan({}, discard);
    if (scanner.parquet() != nullptr) return scanner.parquet()->end();
    discard.accepts = true;
    while (!scanner.is_line_based() && (result == ScanResult::kFull || result == ScanResult::kMore)) result = scanner.scan({}, discard);
    if (!scanner.is_line_based() && result == ScanResult::kEnd) return point;
  } catch (const readers::ReadError& error) {
    // The file is reported when it is read from this point.
    if (error.cause() != readers::ReadError::Cause::kCsv) return point;
  }
  return is_finished ? content.end_point() : last_line_end(content, options.lines);
}

}  // namespace sluice::file_source
