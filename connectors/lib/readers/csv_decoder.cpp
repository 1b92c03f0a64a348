// SPDX-License-Identifier: Apache-2.0
// One JSON object per CSV row. The position only ever moves to the end of a row.
#include <fmt/format.h>

#include "connectors/lib/readers/csv_rows.hpp"
#include "connectors/lib/readers/line_input.hpp"

namespace sluice::readers {
namespace {

class CsvDecoder final : public Decoder {
 public:
  explicit CsvDecoder(const Start& start)
      : options_(start.options),
        input_(start, Kind::kCsv),
        rows_(start.options.csv, start.csv_table),
        header_lines_(start.options.lines),
        counts_lines_(start.csv_table != nullptr && start.position.offset == 0) {}

  bool review(std::string_view chunk, bool last) override {
    header_lines_.feed(chunk);
    if (last) header_lines_.finish();
    while (!rows_.has_header()) {
      const std::optional<DecodedLine> line = header_lines_.next();
      if (!line) return true;
      (void)rows_.add_line(line->text, line->crlf);
    }
    return false;
  }

  void begin(const LineContext& context) override { input_.begin(context); }
  void feed(std::string_view chunk) override { input_.feed(chunk); }

  Step drain(Consumer& consumer) override {
    return input_.drain([&](const DecodedLine& line) { return offer(line, consumer); });
  }

  Step flush(const Flush& flush, Consumer& consumer) override {
    if (flush.end) {
      input_.finish();
      if (const Step step = drain(consumer); step != Step::kMore) return step;
    }
    if (held().unfinished_bytes == 0) rows_.require_header();
    if (flush.end && rows_.open_row_bytes() > 0) row_ = rows_.abandon_row();
    return row_ ? emit(/*partial=*/true, consumer) : Step::kMore;
  }

  [[nodiscard]] Position position() const override { return input_.position(); }

  [[nodiscard]] Held held() const override {
    return {.unfinished_bytes = input_.pending_bytes() + rows_.open_row_bytes(), .group_end = rows_.open_row_bytes() > 0 ? line_end_ : 0};
  }

 private:
  Step offer(const DecodedLine& line, Consumer& consumer) {
    if (!row_) {
      if (line.cut || rows_.open_row_bytes() + line.full_bytes > options_.lines.max_line_bytes) {
        stop(fmt::format("is longer than max_line_bytes ({}); look for a quote that is never closed, or raise the limit",
                         options_.lines.max_line_bytes));
      }
      if (input_.mid_line() && line.full_bytes > 0 && !options_.csv.keep_bad_rows) {
        stop("continues a row that was delivered after partial_line_wait; set csv.keep_bad_rows to read on");
      }
      const bool had_header = rows_.has_header();
      row_ = input_.mid_line() && line.full_bytes == 0 ? CsvRows::Step::kSkip : rows_.add_line(line.text, line.crlf);
      line_end_ = line.end_offset;
      ++lines_read_;
      if (!had_header && rows_.has_header() && rows_.last_title_line() > 0) {
        consumer.warn(
            fmt::format("skipped a title up to line {} and took the next row as the CSV header; set csv.header_line to choose the header "
                        "[csv.guessed_header]",
                        rows_.last_title_line()));
      }
    }
    return emit(!line.terminated, consumer);
  }

  Step emit(bool partial, Consumer& consumer) {
    using enum CsvRows::Step;
    if (row_ == kBadRow && !options_.csv.keep_bad_rows) stop(rows_.problem());
    if ((row_ == kRow || row_ == kBadRow) && !rows_.is_surveying()) {
      const bool as_cells = row_ == kRow && consumer.takes_cells();
      const Record record{.text = as_cells ? std::string_view() : rows_.text(),
                          .end_offset = line_end_,
                          .partial = partial,
                          .continued = input_.mid_line(),
                          .json = row_ == kRow,
                          .csv_error = rows_.problem(),
                          .table_schema = row_ == kRow ? rows_.description() : std::string_view(),
                          .csv_row = as_cells ? &rows_ : nullptr};
      if (!consumer.consume(record)) return Step::kFull;
    }
    if (row_ != kPending) {
      input_.advance(line_end_);
      lines_consumed_ = lines_read_;
    }
    row_.reset();
    return Step::kMore;
  }

  [[noreturn]] void stop(std::string_view problem) const {
    const std::string line = counts_lines_ ? fmt::format(" (line {})", lines_consumed_ + 1) : "";
    throw CsvError(fmt::format("the row at byte {}{} {}", input_.consumed(), line, problem));
  }

  const Options& options_;
  LineInput input_;
  CsvRows rows_;
  LineDecoder header_lines_;
  std::optional<CsvRows::Step> row_;  // kept while the consumer refuses the row
  std::uint64_t line_end_ = 0;
  bool counts_lines_;
  std::uint64_t lines_read_ = 0;
  std::uint64_t lines_consumed_ = 0;
};

}  // namespace

std::unique_ptr<Decoder> make_csv_decoder(const Start& start) {
  return std::make_unique<CsvDecoder>(start);
}

}  // namespace sluice::readers
