// SPDX-License-Identifier: Apache-2.0
// Reads CSV and JSON Lines by a plan. A position also counts the consumed lines, so that a resumed load can name a bad one.
#include <fmt/format.h>

#include <algorithm>

#include <sluice/utf8.hpp>
#include <sluice/values/widening.hpp>

#include "connectors/lib/readers/cell_row.hpp"
#include "connectors/lib/readers/line_input.hpp"
#include "connectors/lib/readers/plan/planned_values.hpp"

namespace sluice::readers {
namespace {

// The bits of Position::detail that LineInput uses.
constexpr int kLineInputBits = kKindBits + 2;

// The kind of the column's cells if the survey has shown that they need no conversion, else kNull.
blocks::CellKind verbatim_kind(const PlanColumn& column) {
  const TypeKind kind = column.type.kind;
  if (kind == TypeKind::kString || (column.spelling.is_iso && values::is_time_kind(kind))) return blocks::CellKind::kQuoted;
  const bool keeps_digits = values::is_number_kind(kind) && (!values::is_integer_kind(kind) || column.spelling.found == TypeKind::kInt64);
  return column.spelling.is_plain && keeps_digits && column.original.empty() ? blocks::CellKind::kBare : blocks::CellKind::kNull;
}

class PlannedRow final : public CellRow {
 public:
  explicit PlannedRow(PlannedValues& values) : values_(values) {
    std::vector<const PlanColumn*> columns;
    const std::vector<std::string>& sources = values.layout().csv.names;
    for (std::size_t index = 0; index < sources.size(); ++index) {
      const PlanColumn* const column = values.plan().column(sources[index]);
      if (!column->name) continue;
      fields_.push_back({.index = index,
                         .column = column,
                         .verbatim = verbatim_kind(*column),
                         .member = (names_.empty() ? "" : ",") + json_quoted(*column->name) + ":"});
      if (const auto found = std::ranges::find(sources, column->original); found != sources.end() && !found->empty())
        fields_.back().original = found - sources.begin();
      names_.push_back(*column->name);
      columns.push_back(column);
    }
    description_ = values.plan().describe(columns);
  }

  // Throws BadRow.
  void set(std::span<const CsvCell> cells) {
    std::size_t bytes = 0;
    for (Field& field : fields_) {
      const CsvCell& cell = cells[field.original && !cells[*field.original].is_null ? *field.original : field.index];
      // Filling the cell in place is measurably faster than copying one.
      if (cell.is_null) {
        field.cell = {};
      } else if (field.verbatim != blocks::CellKind::kNull && !cell.text.empty()) {
        field.cell.kind = field.verbatim;
        field.cell.text = cell.text;
      } else {
        ::new (&field.cell) blocks::Cell(values_.convert(*field.column, cell.text, field.scratch));
      }
      bytes += field.cell.text.size();
    }
    bytes_ = bytes;
  }

  std::string_view text() override {
    json_ = '{';
    for (const Field& field : fields_) append_json_cell(field.cell, json_.append(field.member));
    return json_ += '}';
  }

  void add_cells(blocks::Builder& builder) const override {
    for (std::size_t i = 0; const Field& field : fields_) builder.add(i++, field.cell.kind, field.cell.text);
  }

  [[nodiscard]] const std::vector<std::string>& names() const override { return names_; }
  [[nodiscard]] std::size_t row_bytes() const override { return bytes_; }
  [[nodiscard]] std::string_view description() const { return description_; }

 private:
  struct Field {
    std::size_t index = 0;  // in the file
    const PlanColumn* column = nullptr;
    blocks::CellKind verbatim = blocks::CellKind::kNull;
    blocks::Cell cell = {};
    std::string member = {};  // the JSON before the value
    std::string scratch = {};
    std::optional<std::size_t> original = {};  // the index of PlanColumn::original
  };

  PlannedValues& values_;
  std::vector<Field> fields_;
  std::vector<std::string> names_;
  std::string description_;
  std::string json_;
  std::size_t bytes_ = 0;
};

class PlannedDecoder final : public Decoder {
 public:
  PlannedDecoder(const Start& start, PlannedValues& values)
      : options_(start.options),
        values_(values),
        is_csv_(options_.format == FileFormat::kCsv),
        input_(start, is_csv_ ? Kind::kCsv : Kind::kLines),
        splitter_(values.layout().csv, options_.csv),
        row_(values),
        lines_read_(start.position.detail >> kLineInputBits),
        lines_consumed_(lines_read_) {}

  void begin(const LineContext& context) override { input_.begin(context); }
  void feed(std::string_view chunk) override { input_.feed(chunk); }

  Step drain(Consumer& consumer) override {
    return input_.drain([&](const DecodedLine& line) {
      if (!record_) read(line, consumer);
      return emit(consumer);
    });
  }

  Step flush(const Flush& flush, Consumer& consumer) override {
    if (!flush.end) return Step::kMore;
    input_.finish();
    if (const Step step = drain(consumer); step != Step::kMore) return step;
    if (splitter_.is_open()) {
      splitter_.abandon();
      reject_split_row();
    }
    return record_ ? emit(consumer) : Step::kMore;
  }

  [[nodiscard]] Position position() const override {
    const Position position = input_.position();
    return {position.offset, position.detail | lines_consumed_ << kLineInputBits};
  }

  [[nodiscard]] Held held() const override {
    const std::size_t bytes = open_bytes();
    return {.unfinished_bytes = input_.pending_bytes() + bytes, .group_end = bytes > 0 ? line_end_ : 0};
  }

 private:
  [[nodiscard]] std::size_t open_bytes() const { return splitter_.is_open() ? splitter_.text().size() : 0; }

  void read(const DecodedLine& line, Consumer& consumer) {
    line_end_ = line.end_offset;
    ++lines_read_;
    if (lines_read_ <= values_.layout().csv.top_lines) return;
    if (line.cut && !is_csv_ && options_.long_line == LongLine::kSkip) return consumer.line_skipped();
    if (line.cut || open_bytes() > options_.lines.max_line_bytes) {
      throw ReadError(is_csv_ ? ReadError::Cause::kCsv : ReadError::Cause::kJson,
                      fmt::format("line {}: the row is longer than max_line_bytes", lines_consumed_ + 1));
    }
    try {
      is_csv_ ? read_csv(line) : read_json(line.text);
    } catch (const BadRow& error) {
      reject(is_csv_ ? splitter_.text() : line.text, error.what());
    }
  }

  void read_csv(const DecodedLine& line) {
    const RowSplitter::Row row = splitter_.add(line.text, line.crlf, is_utf8(line.text));
    if (row == RowSplitter::Row::kBad) reject_split_row();
    if (row != RowSplitter::Row::kCells) return;
    row_.set(splitter_.cells());
    Record& record = record_.emplace();
    record.json = true;
    record.table_schema = row_.description();
    if (values_.has_json_nulls()) {
      record.text = row_.text();
      return values_.mark_json_nulls(record);
    }
    record.csv_row = &row_;
  }

  void read_json(std::string_view line) {
    if (trim_cell(line).empty()) return;
    record_ =
        Record{.text = values_.convert_object(line), .json = true, .is_json_line = true, .table_schema = values_.plan().description()};
    values_.mark_json_nulls(*record_);
  }

  void reject_split_row() {
    if (splitter_.may_hide_rows())
      throw ReadError(ReadError::Cause::kCsv, fmt::format("line {}: {}", lines_consumed_ + 1, splitter_.problem()));
    reject(splitter_.text(), splitter_.problem());
  }

  void reject(std::string_view text, std::string_view cause) {
    record_ = values_.bad_record(text, fmt::format("line {}", lines_consumed_ + 1), cause);
  }

  Step emit(Consumer& consumer) {
    if (splitter_.is_open()) return Step::kMore;
    if (record_) {
      record_->end_offset = line_end_;
      if (record_->csv_row != nullptr && !consumer.takes_cells()) record_->text = std::exchange(record_->csv_row, nullptr)->text();
      if (!consumer.consume(*record_)) return Step::kFull;
      record_.reset();
    }
    input_.advance(line_end_);
    lines_consumed_ = lines_read_;
    return Step::kMore;
  }

  const Options& options_;
  PlannedValues& values_;
  bool is_csv_;
  LineInput input_;
  RowSplitter splitter_;
  PlannedRow row_;
  std::optional<Record> record_;  // kept while the consumer refuses it
  std::uint64_t line_end_ = 0;
  std::uint64_t lines_read_;
  std::uint64_t lines_consumed_;
};

}  // namespace

std::unique_ptr<Decoder> make_planned_decoder(const Start& start, PlannedValues& values) {
  return std::make_unique<PlannedDecoder>(start, values);
}

}  // namespace sluice::readers
