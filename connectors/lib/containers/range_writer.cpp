// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/range_writer.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "connectors/lib/containers/odd_rows.hpp"
#include "connectors/lib/containers/stacked_header.hpp"
#include "connectors/lib/readers/plan/sheet_values.hpp"

namespace sluice::containers {
namespace {

constexpr std::size_t kShownCellBytesMax = 80;
// A few empty columns stay in the text, so that its rows do not change when a later row fills one. The survey leaves them out.
constexpr std::size_t kWrittenEmptyColumnsMax = 256;
constexpr std::size_t kBlankLinesPerWrite = 4096;

// Cells that are loaded as null although they are not empty.
struct NullCells {
  std::uint64_t count = 0;
  std::string first = {};

  void add(const StoredCell& cell, std::uint32_t row) {
    if (count++ > 0) return;
    first =
        fmt::format("{}{}{}", cell.text.substr(0, kShownCellBytesMax), cell.text.empty() ? "" : " in ", CellPlace{row, cell.column}.text());
  }
};

std::string listed_rows(const OddRows& odd) {
  std::vector<std::string> parts;
  parts.reserve(odd.totals.size() + 2);
  for (const std::uint32_t row : odd.totals) parts.push_back(std::to_string(row));
  if (odd.total_count > parts.size()) parts.push_back(fmt::format("{} more", odd.total_count - parts.size()));
  if (odd.first_below != 0)
    parts.push_back(odd.first_below == odd.last_below ? std::to_string(odd.first_below)
                                                      : fmt::format("{} to {}", odd.first_below, odd.last_below));
  const std::string last = parts.back();
  parts.pop_back();
  return fmt::format("{}{}{}", fmt::join(parts, ", "), parts.empty() ? "" : " and ", last);
}

// The range without the odd rows, from its first colon on. It stays open if no odd row is below the data.
std::string range_without(const OddRows& odd, const TableRange& range) {
  std::vector<TableRange::Gap> gaps = range.gaps;
  for (const std::uint32_t row : odd.totals) gaps.push_back({row, row});
  std::ranges::sort(gaps, {}, &TableRange::Gap::first);
  const std::string left = column_letters(odd.data.first.column);
  const std::string right = column_letters(odd.data.last.column);
  std::string text;
  for (std::size_t i = 0; i < gaps.size() && gaps[i].first < odd.data.last.row; ++i) {
    text += fmt::format(":{}{}", right, gaps[i].first - 1);
    while (i + 1 < gaps.size() && gaps[i + 1].first == gaps[i].last + 1) ++i;
    text += fmt::format(",{}{}", left, gaps[i].last + 1);
  }
  const bool stays_open = odd.first_below == 0 && range.bounds.is_open_ended();
  return fmt::format("{}:{}{}", text, right, stays_open ? "" : std::to_string(odd.data.last.row));
}

// Reads the cells twice, because only the last row settles the columns.
class RangeWriter {
 public:
  RangeWriter(SheetCells& cells, RangeRequest request, Workspace& space)
      : cells_(cells),
        range_(std::move(request.range)),
        names_(std::move(request.names)),
        facts_(std::move(request.facts)),
        is_declared_(request.is_declared),
        space_(space),
        finder_(facts_.first_row != 0) {}

  std::optional<readers::SurveyInput> write(const std::string& shown) && {
    if (range_.header_from != 0) {
      const auto& [first, last] = range_.bounds;
      joined_header_ = join_header_rows(cells_, {{range_.header_from, first.column}, {first.row, last.column}}, space_);
    }
    scan([&](std::uint32_t row, std::span<const StoredCell> cells) { survey_row(row, cells); });
    if (filled_rows_ == 0) return std::nullopt;
    if (names_.empty() && first_filled_row_ != facts_.first_row) facts_.first_row = 0;
    choose_columns();
    add_notes();
    space_.sheet_text.take(filled_rows_ * facts_.columns.size() + last_filled_row_ + columns_.size());
    UnpackedFile file(space_, shown);
    // The mark overrides the setting `encoding`.
    file.append("\xEF\xBB\xBF");
    scan([&](std::uint32_t row, std::span<const StoredCell> cells) { write_row(row, cells, file); });
    readers::SurveyInput input = file.finish(".tsv");
    input.sheet = std::make_shared<readers::SheetFacts>(std::move(facts_));
    return input;
  }

 private:
  struct Column {
    readers::SheetFacts::Column facts = {};
    bool is_filled = false;
    std::size_t index = 0;  // in the text
  };

  template <typename Visit>
  void scan(const Visit& visit) {
    std::vector<StoredCell> header;
    header.reserve(joined_header_.size());
    for (const auto& [column, name] : joined_header_) header.push_back({.column = column, .text = name});
    if (!header.empty()) visit(range_.bounds.first.row, header);
    cells_.scan(range_.bounds, [&](std::uint32_t row, std::span<const StoredCell> cells) {
      if (range_.has_row(row) && (header.empty() || row > range_.bounds.first.row)) visit(row, cells);
    });
  }

  Column& column_of(const StoredCell& cell) {
    const std::size_t offset = cell.column - range_.bounds.first.column;
    if (offset >= columns_.size()) columns_.resize(offset + 1);
    return columns_[offset];
  }

  void survey_cell(std::uint32_t row, const StoredCell& cell) {
    Column& column = column_of(cell);
    readers::SheetFacts::Column& facts = column.facts;
    column.is_filled = true;
    if (cell.passes_for_value) {
      facts.text_row = row;
      facts.text.assign(cell.text.substr(0, kShownCellBytesMax));
    }
    if (cell.kind == StoredKind::kText) return;
    facts.has_fraction = facts.has_fraction || cell.text.find('.') != std::string_view::npos;
    facts.has_duration = facts.has_duration || cell.kind == StoredKind::kDuration;
    if (cell.kind == StoredKind::kNumber && !facts.has_long_number)
      facts.has_long_number = readers::with_excel_digits(cell.text, scratch_) != cell.text;
  }

  void survey_row(std::uint32_t row, std::span<const StoredCell> cells) {
    judged_.clear();
    bool is_filled = false;
    for (const StoredCell& cell : cells) {
      cell.is_null() ? (cell.kind == StoredKind::kError ? errors_ : formulas_).add(cell, row) : survey_cell(row, cell);
      if (cell.is_total || (!cell.is_null() && !readers::is_white_space(cell.text))) judged_.push_back(cell);
      is_filled = is_filled || !cell.is_null();
    }
    if (!is_filled) return;
    if (filled_rows_++ == 0) first_filled_row_ = row;
    last_filled_row_ = row;
    if (!judged_.empty()) finder_.add(row, judged_);
  }

  // The text starts at the first column that has a value.
  void choose_columns() {
    const auto first = static_cast<std::size_t>(std::ranges::find(columns_, true, &Column::is_filled) - columns_.begin());
    const auto empty = static_cast<std::size_t>(std::ranges::count(std::span(columns_).subspan(first), false, &Column::is_filled));
    for (std::size_t i = first; i < columns_.size(); ++i) {
      if (!columns_[i].is_filled && empty > kWrittenEmptyColumnsMax) continue;
      columns_[i].index = facts_.columns.size();
      readers::SheetFacts::Column& facts = facts_.columns.emplace_back(std::move(columns_[i].facts));
      facts.number = i - first + 1;
      if (i < names_.size()) facts.name = names_[i];
    }
    facts_.has_header = names_.empty();
  }

  void add_notes() {
    std::vector<std::string>& notes = facts_.notes;
    if (errors_.count > 0) notes.push_back(fmt::format("Cells with an error are null ({}), such as {}.", errors_.count, errors_.first));
    if (formulas_.count > 0) {
      notes.push_back(fmt::format("Formulas without a stored result are null ({}), such as {}. Excel stores them when it saves the file.",
                                  formulas_.count, formulas_.first));
    }
    OddRows odd = finder_.result();
    // The user has seen the rows at the end of a range that fits the sheet. On a day with fewer rows, a note can move into the range.
    const bool is_known_end = is_declared_ || (facts_.has_chosen_end && odd.last_below == range_.bounds.last.row);
    if (is_known_end && odd.first_below != 0 && !odd.has_total_below) {
      odd.data.last.row = std::exchange(odd.last_below, 0);
      odd.first_below = 0;
    }
    if (odd.total_count == 0 && odd.first_below == 0) return;
    facts_.odd = {.first_row = odd.totals.empty() ? odd.first_below : odd.totals.front(),
                  .rows = listed_rows(odd),
                  .first_column = column_letters(odd.data.first.column),
                  .range_end = odd.total_count == odd.totals.size() && range_.header_from == 0 ? range_without(odd, range_) : ""};
  }

  // Each row keeps its number as that of its line.
  void write_blank_lines(std::uint32_t row, UnpackedFile& file) {
    line_.clear();
    while (++written_row_ < row) {
      // In a single column, an empty line would be a null.
      const bool is_gap = facts_.columns.size() == 1 && written_row_ > first_filled_row_ && !range_.has_row(written_row_);
      line_ += is_gap ? "\t\n" : "\n";
      if (line_.size() >= kBlankLinesPerWrite) file.append(std::exchange(line_, {}));
    }
  }

  void write_row(std::uint32_t row, std::span<const StoredCell> cells, UnpackedFile& file) {
    if (std::ranges::all_of(cells, &StoredCell::is_null)) return;
    write_blank_lines(row, file);
    std::size_t tabs = 0;
    for (const StoredCell& cell : cells) {
      if (cell.is_null()) continue;
      const std::size_t index = column_of(cell).index;
      line_.append(index - std::exchange(tabs, index), '\t').append(cell.text);
    }
    file.append(line_.append(facts_.columns.size() - 1 - tabs, '\t') += '\n');
  }

  SheetCells& cells_;
  TableRange range_;
  std::vector<std::string> names_;
  std::map<std::uint32_t, std::string> joined_header_;
  readers::SheetFacts facts_;
  bool is_declared_;
  Workspace& space_;
  OddRowFinder finder_;
  std::vector<Column> columns_;  // from the range's first one to the last one with a value
  std::vector<StoredCell> judged_;
  NullCells errors_;
  NullCells formulas_;
  std::uint64_t filled_rows_ = 0;
  std::uint32_t first_filled_row_ = 0;
  std::uint32_t last_filled_row_ = 0;
  std::uint32_t written_row_ = 0;
  std::string line_;
  std::string scratch_;
};

}  // namespace

std::optional<readers::SurveyInput> write_range(SheetCells& cells, RangeRequest request, const std::string& shown, Workspace& space) {
  return RangeWriter(cells, std::move(request), space).write(shown);
}

}  // namespace sluice::containers
