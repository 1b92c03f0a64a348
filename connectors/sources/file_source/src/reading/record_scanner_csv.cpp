// SPDX-License-Identifier: Apache-2.0
// The part of RecordScanner that reads CSV. The position only ever moves to the end of a row.
#include <fmt/format.h>

#include "reading/record_scanner.hpp"

namespace sluice::file_source {

void RecordScanner::reread_csv_header() {
  constexpr std::size_t kHeaderChunkBytes = 4096;
  csv_.emplace(*options_.csv);
  LineDecoder decoder(options_.lines);
  std::string chunk;
  for (std::uint64_t offset = 0; offset < point_.offset && !csv_->has_header();) {
    chunk = content_.read(offset, std::min<std::uint64_t>(kHeaderChunkBytes, point_.offset - offset));
    if (chunk.empty()) return;
    offset += chunk.size();
    decoder.feed(chunk);
    if (offset == point_.offset) decoder.finish();
    for (auto line = decoder.next(); line && !csv_->has_header(); line = decoder.next()) (void)csv_->add_line(line->text);
  }
}

ScanResult RecordScanner::offer_csv(const DecodedLine& line, RecordConsumer& consumer) {
  if (!csv_step_) {
    if (line.cut || csv_->open_row_bytes() + line.full_bytes > options_.lines.max_line_bytes) {
      stop_at_csv_row("is longer than max_line_bytes; raise it, or look for a quote that is never closed");
    }
    if (mid_line_ && line.full_bytes > 0 && !options_.csv->keep_bad_rows) {
      stop_at_csv_row("continues a row that was delivered after partial_line_wait; set csv.keep_bad_rows to read on");
    }
    const bool had_header = csv_->has_header();
    csv_step_ = csv_->add_line(line.text);
    if (!had_header && csv_->has_header() && csv_->last_title_line() > 0) consumer.title_skipped(csv_->last_title_line());
  }
  return emit_csv(line.end_offset, !line.terminated, consumer) ? ScanResult::kMore : ScanResult::kFull;
}

bool RecordScanner::emit_csv(std::uint64_t end_offset, bool partial, RecordConsumer& consumer) {
  using Step = CsvRows::Step;
  if (csv_step_ == Step::kBadRow && !options_.csv->keep_bad_rows) stop_at_csv_row(csv_->problem());
  if (csv_step_ == Step::kRow || csv_step_ == Step::kBadRow) {
    const FileRecord record{
        .text = csv_->text(), .partial = partial, .continued = mid_line_, .json = csv_step_ == Step::kRow, .csv_error = csv_->problem()};
    if (!consumer.consume(record)) return false;
  }
  if (csv_step_ != Step::kPending) advance(end_offset);
  csv_step_.reset();
  return true;
}

bool RecordScanner::finish_csv(RecordConsumer& consumer) {
  if (partial_line_bytes() == 0) csv_->require_header();
  if (finished_ && csv_->open_row_bytes() > 0) csv_step_ = csv_->abandon_row();
  if (csv_step_ && !emit_csv(window_end_, true, consumer)) return false;
  update_points();
  return true;
}

void RecordScanner::stop_at_csv_row(std::string_view problem) {
  // The rows before this one are already in the batch.
  update_points();
  throw CsvError(fmt::format("the row at byte {} {}", consumed_, problem));
}

}  // namespace sluice::file_source
