// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/odd_rows.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "connectors/lib/readers/survey/csv_sample.hpp"
#include "connectors/lib/readers/survey/line_batch.hpp"

namespace sluice::containers {
namespace {

constexpr std::uint64_t kRowsAboveHeaderMax = 100;
constexpr std::size_t kListedTotalsMax = 12;
// With fewer summands, a sum may be a coincidence, as in 1, 2, 3.
constexpr std::uint64_t kLikelySummands = 3;
constexpr std::uint64_t kCertainSummands = 8;
constexpr double kExactSumTolerance = 1e-9;
// Published figures are rounded one by one.
constexpr double kRoundedSumTolerance = 0.01;
constexpr double kNearSumTolerance = 0.001;
constexpr double kSubtotalLevelsMax = 4;
constexpr double kRoundNumber = 100;
constexpr std::size_t kSentenceBytesMin = 20;

double summand_of(const StoredCell& cell) {
  double number = 0;
  if (cell.kind == StoredKind::kNumber) std::from_chars(cell.text.data(), cell.text.data() + cell.text.size(), number);
  return number;
}

bool is_near_sum(double number, double sum, double tolerance) {
  return std::abs(number - sum) <= tolerance * std::abs(sum);
}

// Words such as N/A stand for values.
bool is_wording(const StoredCell& cell) {
  return cell.kind == StoredKind::kText && !cell.passes_for_value && readers::shape_of_cell(cell.text) == readers::CellShape::kWord;
}

}  // namespace

void OddRows::add_total(std::uint32_t row) {
  const auto place = std::ranges::lower_bound(totals, row);
  if (place != totals.end() && *place == row) return;
  ++total_count;
  totals.insert(place, row);
  if (totals.size() > kListedTotalsMax) totals.pop_back();
}

OddRowFinder::Shape OddRowFinder::shape_of(std::span<const StoredCell> cells) {
  if (columns_.size() <= cells.back().column) columns_.resize(cells.back().column + 1);
  Shape shape{.filled = cells.size()};
  for (const StoredCell& cell : cells) {
    const Column& column = columns_[cell.column];
    const bool clashes = column.has_only_values() && is_wording(cell);
    shape.values += cell.kind != StoredKind::kText ? 1 : 0;
    shape.clashes += clashes ? 1 : 0;
    shape.strays += column.is_used ? 0 : 1;
    shape.has_label = shape.has_label || (clashes && &cell == cells.data());
    shape.has_formula = shape.has_formula || cell.is_total;
  }
  return shape;
}

OddRowFinder::Total OddRowFinder::find_total(std::span<const StoredCell> cells, const Shape& shape, bool differs) const {
  if (shape.has_formula) return Total::kCertain;
  std::uint64_t summands = 0;
  std::size_t matches = 0;
  std::size_t numbers = 0;
  bool is_almost_sum = false;
  for (const StoredCell& cell : cells) {
    if (cell.kind != StoredKind::kNumber) continue;
    const Column& column = columns_[cell.column];
    const double number = summand_of(cell);
    if (number == 0 || column.summands < 2) continue;
    ++numbers;
    if (std::abs(number) <= column.largest) continue;
    is_almost_sum = is_almost_sum || (column.summands >= kCertainSummands && is_near_sum(number, column.sum, kNearSumTolerance));
    const double tolerance = differs && column.summands >= kLikelySummands ? kRoundedSumTolerance : kExactSumTolerance;
    const auto is_near = [&](double sum) { return is_near_sum(number, sum, tolerance); };
    const double all = column.sum + column.odd_sum;
    // The first number may be a year in the header, and subtotals count each number twice.
    const bool is_indirect = column.summands >= kCertainSummands && (is_near(column.sum - column.first) || is_near(all / 2));
    if (!is_near(column.sum) && !is_near(all) && !is_indirect) continue;
    ++matches;
    summands += column.summands;
  }
  if (matches == 0) return is_almost_sum ? Total::kLikely : Total::kNo;
  const bool has_enough = summands >= kLikelySummands * matches;
  if (has_enough && summands >= kCertainSummands) return Total::kCertain;
  return differs || is_almost_sum || (has_enough && matches == numbers) ? Total::kLikely : Total::kNo;
}

bool OddRowFinder::is_note(std::span<const StoredCell> cells, const Shape& shape, bool is_apart) const {
  if (shape.strays == shape.filled || (pending_count_ > 0 && shape.filled < narrowest_)) return true;
  const bool lacks_values = shape.values == 0 && rows_with_values_ * 2 > rows_;
  const bool is_sparse = shape.filled * 2 * rows_ <= cells_;
  if (is_apart || found_.first_below != 0) return shape.has_label || lacks_values || (is_sparse && (is_apart || shape.values == 0));
  if (shape.has_label && (shape.filled < narrowest_ || shape.values == 0) && widest_ > 1) return true;
  if (shape.filled > 1 || shape.values > 0 || narrowest_ == 1) return false;
  const std::size_t size = cells.front().text.size();
  return (size >= kSentenceBytesMin && size > 2 * columns_[cells.front().column].longest_text) ||
         (narrowest_ > 2 && rows_ >= kCertainSummands);
}

void OddRowFinder::use_column(std::uint32_t column) {
  columns_[column].is_used = true;
  found_.data.first.column = std::min(found_.data.first.column, column);
  found_.data.last.column = std::max(found_.data.last.column, column);
}

void OddRowFinder::begin_table(std::uint32_t row, std::span<const StoredCell> header) {
  OddRowFinder fresh(starts_with_header_);
  fresh.columns_.resize(header.back().column + 1);
  fresh.seen_rows_ = seen_rows_;
  fresh.previous_row_ = row;
  fresh.widest_ = header.size();
  fresh.found_.data = {{row, header.front().column}, {row, header.back().column}};
  for (const StoredCell& cell : header) {
    fresh.header_.emplace_back(cell.text);
    fresh.use_column(cell.column);
  }
  *this = std::move(fresh);
}

void OddRowFinder::add_data(std::uint32_t row, std::span<const StoredCell> cells, const Shape& shape) {
  if (found_.first_below != 0) {
    for (const std::uint32_t total : pending_totals_) found_.add_total(total);
    found_.total_count += std::exchange(pending_count_, 0) - pending_totals_.size();
    pending_totals_.clear();
    found_.first_below = found_.last_below = 0;
    is_apart_ = false;
  }
  const bool is_first = rows_with_values_ == 0;
  numbers_.clear();
  for (const StoredCell& cell : cells) {
    use_column(cell.column);
    Column& column = columns_[cell.column];
    if (cell.kind == StoredKind::kText) {
      column.longest_text = std::max(column.longest_text, cell.text.size());
      if (column.has_only_values() || column.values == 1) column.has_text_below_value = column.has_text_below_value || is_wording(cell);
      continue;
    }
    const double number = summand_of(cell);
    ++column.values;
    column.summands += number != 0 ? 1 : 0;
    if (number != 0) numbers_.push_back({cell.column, number});
    column.sum += number;
    (is_first ? column.first : column.largest) = is_first ? number : std::max(column.largest, std::abs(number));
  }
  if (is_first) first_row_ = row;
  // The total of percentages or averages is no sum, so only its label shows it.
  if (is_first && shape.values > 0 && readers::is_total_label(cells.front().text)) found_.add_total(row);
  for (const std::uint32_t total : groups_.add(row, numbers_)) found_.add_total(total);
  ++rows_;
  rows_with_values_ += shape.values > 0 ? 1 : 0;
  cells_ += shape.filled;
  narrowest_ = std::min(narrowest_, shape.filled);
  widest_ = std::max(widest_, shape.filled);
  found_.data.last.row = row;
}

void OddRowFinder::add(std::uint32_t row, std::span<const StoredCell> cells) {
  if (seen_rows_++ == 0) return begin_table(row, cells);
  const bool follows_gap = row > std::exchange(previous_row_, row) + 1;
  const Shape shape = shape_of(cells);
  // A wider row of text shows that the rows so far were titles.
  const bool may_be_header = !starts_with_header_ && seen_rows_ <= kRowsAboveHeaderMax && shape.filled > widest_;
  if (may_be_header && (widest_ == 1 || (shape.values == 0 && (follows_gap || rows_with_values_ == 0)))) return begin_table(row, cells);
  if (is_other_table_) {
    found_.last_below = row;
    return;
  }
  // The survey skips a repeated header.
  if (shape.values == 0 && std::ranges::equal(cells, header_, {}, &StoredCell::text)) return;
  if (rows_ < 2 && !shape.has_formula) return add_data(row, cells, shape);
  const bool is_apart = is_apart_ || follows_gap;
  const Total total = find_total(cells, shape, is_apart || shape.has_label || shape.filled < narrowest_);
  if (total == Total::kNo && !is_note(cells, shape, is_apart)) return add_data(row, cells, shape);
  if (found_.first_below == 0) found_.first_below = row;
  found_.last_below = row;
  is_apart_ = is_apart;
  is_other_table_ = is_apart && shape.values == 0 && shape.filled > 1 && shape.clashes > 0;
  for (const StoredCell& cell : cells) columns_[cell.column].odd_sum += summand_of(cell);
  if (total == Total::kCertain && ++pending_count_ <= kListedTotalsMax) pending_totals_.push_back(row);
}

// Statistical tables often have their total above its parts.
bool OddRowFinder::starts_with_total() const {
  std::uint64_t summands = 0;
  for (const Column& column : columns_) {
    if (std::abs(column.first) <= column.largest) continue;
    // Each level of subtotals counts the parts once more. Small or round numbers, such as 9 down to 1, can do that by chance.
    const bool is_distinct = std::abs(column.first) > kRoundNumber * 10 && std::fmod(column.first, kRoundNumber) != 0;
    const double levels = std::clamp(std::round(column.sum / column.first) - 1, 1.0, is_distinct ? kSubtotalLevelsMax : 1.0);
    const bool is_sum = is_near_sum(column.first * levels, column.sum - column.first, kExactSumTolerance);
    if (is_sum && column.summands > kLikelySummands) summands += column.summands - 1;
  }
  return summands >= kCertainSummands;
}

OddRows OddRowFinder::result() const {
  // A column whose every cell adds up the cells above it has no totals.
  if (found_.total_count + pending_count_ > rows_) return {};
  OddRows found = found_;
  found.has_total_below = pending_count_ > 0;
  if (starts_with_total()) found.add_total(first_row_);
  return found;
}

}  // namespace sluice::containers
