// SPDX-License-Identifier: Apache-2.0
// One JSON object for each row of CSV, or of JSON Lines with a plan. The position only ever moves to the end of a row.
#include <fmt/format.h>

#include <algorithm>

#include <sluice/utf8.hpp>

#include "connectors/lib/readers/csv_table.hpp"
#include "connectors/lib/readers/line_input.hpp"
#include "connectors/lib/readers/plan/json_cells.hpp"
#include "connectors/lib/readers/plan/planned_row.hpp"
#include "connectors/lib/readers/survey/first_row_header.hpp"

namespace sluice::readers {
namespace {

// The layout comes from the plan of a copy, from the CsvTable with `csv.survey`, or else from a FirstRowHeader. The types come from the
// plan, or else from the CsvTable's columns.
class PlannedDecoder final : public Decoder {
 public:
  PlannedDecoder(const Start& start, PlannedValues* values)
      : options_(start.options),
        values_(values),
        table_(values == nullptr ? start.csv_table : nullptr),
        is_csv_(values == nullptr || options_.format == FileFormat::kCsv),
        has_types_(table_ != nullptr && options_.csv.infer_types),
        counts_lines_(has_types_ && start.position.offset == 0),
        input_(start, is_csv_ ? Kind::kCsv : Kind::kLines),
        row_(values),
        lines_read_(values != nullptr ? start.position.detail >> kLineInputBits : 0),
        lines_consumed_(lines_read_) {
    if (values != nullptr) {
      use_layout(values->layout().csv);
      top_lines_ = layout_->top_lines;
    } else if (table_ == nullptr || !options_.csv.survey) {
      header_lines_.emplace(options_.lines);
      if (header_.emplace(options_.csv, has_types_ && table_->has_one_column()).is_found()) use_layout(header_->layout());
    } else if (table_->layout()) {
      surveyed_ = table_->layout();
      use_layout(surveyed_->file.csv);
      top_lines_ = start.position.offset == 0 || start.follows_hole ? layout_->top_lines : 0;
    }
  }

  bool review(std::string_view chunk, bool last) override {
    if (!header_) return false;
    header_lines_->feed(chunk);
    if (last) header_lines_->finish();
    while (layout_ == nullptr) {
      const std::optional<DecodedLine> line = header_lines_->next();
      if (!line) return true;
      look_for_header(*line);
    }
    return false;
  }

  void begin(const LineContext& context) override { input_.begin(context); }
  void feed(std::string_view chunk) override { input_.feed(chunk); }

  Step drain(Consumer& consumer) override {
    return input_.drain([&](const DecodedLine& line) {
      if (layout_ == nullptr && !header_) return table_->covers(line.end_offset) ? Step::kMore : Step::kRestart;
      if (!record_) read(line, consumer);
      return emit(consumer);
    });
  }

  Step flush(const Flush& flush, Consumer& consumer) override {
    if (flush.end) {
      input_.finish();
      if (const Step step = drain(consumer); step != Step::kMore) return step;
    }
    if (header_ && (flush.end || held().unfinished_bytes == 0)) header_->require_header();
    if (flush.end && splitter_ && splitter_->is_open()) {
      splitter_->abandon();
      is_partial_ = true;
      reject_split_row();
    }
    return record_ ? emit(consumer) : Step::kMore;
  }

  // A copy counts the consumed lines, so that a resumed load can name a bad one. A running connector names the stored layout.
  [[nodiscard]] Position position() const override {
    const Position position = input_.position();
    const std::uint64_t more = values_ != nullptr ? lines_consumed_ : surveyed_ && position.offset > 0 ? surveyed_->id : 0;
    return {position.offset, position.detail | more << kLineInputBits};
  }

  [[nodiscard]] Held held() const override {
    const std::size_t bytes = open_bytes();
    return {.unfinished_bytes = input_.pending_bytes() + bytes, .group_end = bytes > 0 ? line_end_ : 0};
  }

 private:
  [[nodiscard]] std::size_t open_bytes() const {
    if (!splitter_) return header_ ? header_->open_bytes() : 0;
    return splitter_->is_open() ? splitter_->text().size() : 0;
  }

  void use_layout(const CsvLayout& layout) {
    layout_ = &layout;
    splitter_.emplace(layout, options_.csv);
    if (has_types_) {
      view_ = table_->columns().view(layout.names);
    } else if (values_ == nullptr) {
      for (const std::string& name : layout.names)
        view_.plan.push_back({.source = name, .name = name, .type = {.kind = TypeKind::kString}});
    }
    for (std::size_t i = 0; i < layout.names.size(); ++i)
      columns_.push_back(values_ != nullptr ? values_->plan().column(layout.names[i]) : &view_.plan[i]);
    if (!has_types_) row_.plan(columns_);
  }

  void look_for_header(const DecodedLine& line) {
    header_->add_line(line.text, line.crlf);
    if (header_->is_found()) use_layout(header_->layout());
  }

  void read(const DecodedLine& line, Consumer& consumer) {
    line_end_ = line.end_offset;
    is_partial_ = !line.terminated;
    if (++lines_read_ <= top_lines_) return;
    if (line.cut && !is_csv_ && options_.long_line == LongLine::kSkip) return consumer.line_skipped();
    if (values_ == nullptr) {
      if (!check_line(line)) return;
    } else if (line.cut || open_bytes() > options_.lines.max_line_bytes) {
      throw ReadError(
          is_csv_ ? ReadError::Cause::kCsv : ReadError::Cause::kJson,
          fmt::format("line {}: the row is longer than max_line_bytes ({})", lines_consumed_ + 1, options_.lines.max_line_bytes));
    }
    if (layout_ == nullptr) return read_top_line(line, consumer);
    try {
      is_csv_ ? read_csv(line) : read_json(line.text);
    } catch (const BadRow& error) {
      reject(is_csv_ ? splitter_->text() : line.text, values_ != nullptr ? error.what() : fmt::format("is invalid: {}", error.what()));
    }
  }

  // For a running connector. Returns false for the line end of a row that was delivered without it.
  [[nodiscard]] bool check_line(const DecodedLine& line) const {
    if (line.cut || open_bytes() + line.full_bytes > options_.lines.max_line_bytes) {
      stop(fmt::format("is longer than max_line_bytes ({}); look for a quote that is never closed, or raise the limit",
                       options_.lines.max_line_bytes));
    }
    if (input_.mid_line() && line.full_bytes > 0 && !options_.csv.keep_bad_rows)
      stop("continues a row that was delivered after partial_line_wait; set csv.keep_bad_rows to read on");
    return !input_.mid_line() || line.full_bytes > 0;
  }

  void read_top_line(const DecodedLine& line, Consumer& consumer) {
    look_for_header(line);
    if (layout_ == nullptr || header_->last_title_line() == 0) return;
    consumer.warn(
        fmt::format("skipped a title up to line {} and took the next row as the CSV header; set csv.header_line to choose the header "
                    "[csv.guessed_header]",
                    header_->last_title_line()));
  }

  // Concatenated files repeat their header. In a table of text only, such a row may be data.
  [[nodiscard]] bool may_have_header_as_row() const {
    return has_types_ && std::ranges::all_of(view_.columns, [](const CsvColumns::Column* column) {
             return column->type.kind == TypeKind::kUnknown || column->type.kind == TypeKind::kString;
           });
  }

  void read_csv(const DecodedLine& line) {
    RowSplitter::Row row = splitter_->add(line.text, line.crlf, is_utf8(line.text));
    if (row == RowSplitter::Row::kHeader && may_have_header_as_row()) row = splitter_->check_width();
    if (row == RowSplitter::Row::kBad) reject_split_row();
    if (row != RowSplitter::Row::kCells) return;
    if (has_types_ && table_->columns().add_row(view_, splitter_->cells())) row_.plan(columns_);
    row_.set(splitter_->cells());
    Record& record = record_.emplace();
    record.json = true;
    if (has_types_ || values_ != nullptr) record.table_schema = row_.description();
    if (values_ != nullptr && values_->has_json_nulls()) {
      record.text = row_.text();
      return values_->mark_json_nulls(record);
    }
    record.csv_row = &row_;
  }

  void read_json(std::string_view line) {
    if (trim_cell(line).empty()) return;
    record_ =
        Record{.text = values_->convert_object(line), .json = true, .is_json_line = true, .table_schema = values_->plan().description()};
    values_->mark_json_nulls(*record_);
    // Other destinations may store a line as it is written.
    if (values_->plan().writes_parquet() && json_cells_.set(record_->text)) record_->csv_row = &json_cells_;
  }

  void reject_split_row() {
    if (values_ != nullptr && splitter_->may_hide_rows())
      throw CsvError(fmt::format("line {}: {}", lines_consumed_ + 1, splitter_->problem()));
    if (values_ != nullptr) return reject(splitter_->text(), splitter_->problem());
    if (header_) return reject(splitter_->text(), header_->problem(*splitter_));
    const char* const advice = splitter_->fault() == RowSplitter::Fault::kEncoding ? "; set `encoding`" : "";
    reject(splitter_->text(), fmt::format("is invalid: {}{}", splitter_->problem(), advice));
  }

  void reject(std::string_view text, std::string cause) {
    if (values_ != nullptr) {
      record_ = values_->bad_record(text, fmt::format("line {}", values_->skipped_lines() + lines_consumed_ + 1), cause);
      return;
    }
    if (!options_.csv.keep_bad_rows) stop(cause);
    problem_ = std::move(cause);
    record_ = Record{.text = text, .csv_error = problem_};
  }

  [[noreturn]] void stop(std::string_view problem) const {
    const std::string line = counts_lines_ ? fmt::format(" (line {})", lines_consumed_ + 1) : "";
    throw CsvError(fmt::format("the row at byte {}{} {}", input_.consumed(), line, problem));
  }

  Step emit(Consumer& consumer) {
    if (!splitter_ || splitter_->is_open() || lines_read_ < top_lines_) return Step::kMore;
    if (record_) {
      record_->end_offset = line_end_;
      record_->partial = is_partial_ && values_ == nullptr;
      record_->continued = input_.mid_line() && values_ == nullptr;
      if (record_->csv_row != nullptr && !consumer.takes_cells()) record_->text = std::exchange(record_->csv_row, nullptr)->text();
      if (!consumer.consume(*record_)) return Step::kFull;
      record_.reset();
    }
    input_.advance(line_end_);
    lines_consumed_ = lines_read_;
    return Step::kMore;
  }

  const Options& options_;
  PlannedValues* values_;  // null in a running connector
  CsvTable* table_;
  bool is_csv_;
  bool has_types_;  // from the table
  bool counts_lines_;
  LineInput input_;
  std::optional<FirstRowHeader> header_;
  std::optional<LineDecoder> header_lines_;
  std::shared_ptr<const CsvColumns::Layout> surveyed_;
  const CsvLayout* layout_ = nullptr;  // null until it is known
  std::optional<RowSplitter> splitter_;
  CsvColumns::View view_;
  std::vector<const PlanColumn*> columns_;
  PlannedRow row_;
  JsonCells json_cells_;
  std::optional<Record> record_;  // kept while the consumer refuses it
  std::string problem_;
  bool is_partial_ = false;
  std::uint64_t top_lines_ = 0;  // to skip, counted as lines_read_ is
  std::uint64_t line_end_ = 0;
  std::uint64_t lines_read_;
  std::uint64_t lines_consumed_;
};

}  // namespace

std::unique_ptr<Decoder> make_planned_decoder(const Start& start, PlannedValues* values) {
  return std::make_unique<PlannedDecoder>(start, values);
}

}  // namespace sluice::readers
