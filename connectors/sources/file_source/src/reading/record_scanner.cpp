// SPDX-License-Identifier: Apache-2.0
#include "reading/record_scanner.hpp"

#include <algorithm>
#include <utility>

namespace sluice::file_source {
namespace {

constexpr int kChunksPerScan = 512;
constexpr std::size_t kWidestCodeUnit = 4;
// A line can end up to one incomplete code unit before the chunk that completes it.
constexpr std::size_t kOverlapBytes = kFingerprintBytes + kWidestCodeUnit;

// In UTF-16LE and UTF-32LE, NUL bytes follow the LF or CR byte. The start of a file counts as a line end.
char last_character(std::string_view bytes) {
  const std::size_t last = bytes.find_last_not_of('\0');
  return last == std::string_view::npos ? '\n' : bytes[last];
}

}  // namespace

bool RecordScanner::start() {
  if (options_.csv) {
    if (!content_.is_gzip() && !content_.contains(point_)) return false;
    reread_csv_header();
  }
  window_end_ = point_.offset;
  if (window_end_ == 0 && !content_.is_gzip() && options_.lines.encoding != "binary") window_end_ = leading_hole_bytes(content_.handle());
  const std::size_t edge = std::min<std::uint64_t>(window_end_, kFingerprintBytes);
  head_ = content_.read(0, edge);
  window_ = content_.read(window_end_ - edge, edge);
  if (head_.size() < edge || window_.size() < edge || make_point(point_.offset, head_, window_) != point_) return false;
  const char last = last_character(window_);
  // After a CR that an LF has followed since, the line end is a CRLF.
  const bool after_return = last == '\r' && (content_.is_gzip() || content_.read(window_end_, 1) != "\n");
  decoder_.resume(head_, window_end_, after_return);
  mid_line_ = last != '\n' && !(after_return && decoder_.splits_at_return());
  started_ = true;
  return true;
}

void RecordScanner::keep_only_tail() {
  window_.erase(0, window_.size() - std::min(window_.size(), kOverlapBytes));
}

std::optional<std::size_t> RecordScanner::read_chunk() {
  keep_only_tail();
  const std::string tail = window_;
  // A gzip stream cannot step back cheaply. Its checksum guards it instead.
  const std::size_t kept = content_.is_gzip() ? tail.size() : 0;
  window_.resize(tail.size() + kChunkBytes);
  window_.resize(kept + content_.read(window_end_ - tail.size() + kept, window_.data() + kept, window_.size() - kept));
  if (!window_.starts_with(tail) || content_.read(0, head_.size()) != head_) return std::nullopt;
  const std::string_view chunk = std::string_view(window_).substr(tail.size());
  head_.append(chunk.substr(0, kFingerprintBytes - head_.size()));
  window_end_ += chunk.size();
  decoder_.feed(chunk);
  return chunk.size();
}

ScanResult RecordScanner::scan(const Flush& flush, RecordConsumer& consumer) {
  if (!started_ && !start()) return ScanResult::kChanged;
  bool at_end = finished_;
  for (int chunks = 0;; ++chunks) {
    if (const ScanResult result = drain(consumer); result != ScanResult::kMore) return result;
    if (at_end) return finish(flush, consumer);
    if (chunks == kChunksPerScan) return ScanResult::kMore;
    const std::optional<std::size_t> size = read_chunk();
    if (!size) return ScanResult::kChanged;
    at_end = *size < kChunkBytes;
  }
}

ScanResult RecordScanner::finish(const Flush& flush, RecordConsumer& consumer) {
  const bool unchanged = window_end_ <= flush.file_size;
  if (unchanged && flush.partial_line && partial_line_bytes() > 0) {
    finished_ = true;
    decoder_.finish();
    if (const ScanResult result = drain(consumer); result != ScanResult::kMore) return result;
  }
  if (csv_ && !finish_csv(consumer)) return ScanResult::kFull;
  if ((finished_ || (unchanged && flush.multiline)) && !emit_group(consumer)) return ScanResult::kFull;
  keep_only_tail();
  window_.shrink_to_fit();
  decoder_.feed({});
  return ScanResult::kEnd;
}

ScanResult RecordScanner::drain(RecordConsumer& consumer) {
  ScanResult result = ScanResult::kMore;
  while (result == ScanResult::kMore) {
    const std::optional<DecodedLine> line = refused_ ? std::exchange(refused_, std::nullopt) : decoder_.next();
    if (!line) break;
    result = csv_ ? offer_csv(*line, consumer) : offer(*line, consumer);
    if (result != ScanResult::kMore) refused_ = line;
  }
  update_points();
  // The margin is for a BOM and a carriage return.
  const bool overlong = partial_line_bytes() > options_.lines.max_line_bytes + 2 * kWidestCodeUnit;
  return result == ScanResult::kMore && overlong && options_.long_line == LongLine::kStop ? ScanResult::kTooLong : result;
}

ScanResult RecordScanner::offer(const DecodedLine& line, RecordConsumer& consumer) {
  if (has_multiline()) {
    const bool fits = !line.cut && group_.text.size() + line.text.size() < options_.lines.max_line_bytes;
    if (!(fits && options_.multiline.continues(line.text, group_.lines)) && !emit_group(consumer)) return ScanResult::kFull;
  }
  if (line.cut && options_.long_line == LongLine::kStop) return ScanResult::kTooLong;
  // The late newline of a partial line is not an empty line.
  const bool late_newline = mid_line_ && line.full_bytes == 0 && !has_multiline();
  if (options_.multiline.enabled() && !line.cut && !late_newline) {
    if (group_.lines++ > 0) group_.text += '\n';
    group_.text += line.text;
    group_.end_offset = line.end_offset;
    group_.partial = !line.terminated;
    return ScanResult::kMore;
  }
  if (line.cut && options_.long_line == LongLine::kSkip) {
    consumer.line_skipped();
  } else if (!late_newline && !consumer.consume({line.text, line.cut ? line.full_bytes : 0, !line.terminated, mid_line_})) {
    return ScanResult::kFull;
  }
  advance(line.end_offset);
  return ScanResult::kMore;
}

bool RecordScanner::emit_group(RecordConsumer& consumer) {
  if (!has_multiline()) return true;
  if (!consumer.consume({.text = group_.text, .partial = group_.partial, .continued = mid_line_})) return false;
  advance(group_.end_offset);
  if (group_.end.offset == consumed_) point_ = group_.end;
  group_.text.clear();
  group_.lines = 0;
  return true;
}

void RecordScanner::advance(std::uint64_t offset) {
  consumed_ = offset;
  mid_line_ = false;
}

void RecordScanner::update_points() {
  const auto update = [&](Point& point, std::uint64_t offset) {
    if (point.offset != offset)
      point = make_point(offset, head_, std::string_view(window_).substr(0, window_.size() - (window_end_ - offset)));
  };
  update(point_, consumed_);
  if (has_multiline()) update(group_.end, group_.end_offset);
}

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

}  // namespace sluice::file_source
