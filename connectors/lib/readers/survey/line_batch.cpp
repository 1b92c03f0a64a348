// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/survey/line_batch.hpp"

#include <algorithm>

namespace sluice::readers {
namespace {

// Surveying this much takes far longer than starting a thread.
constexpr std::size_t kLineBatchBytes = 1U << 20U;

}  // namespace

bool LineBatch::fill(InputLines& input, std::uint64_t skipped) {
  clear();
  try {
    while (text_.size() + (lines_.size() * sizeof(Line)) < kLineBatchBytes) {
      if (!input.next()) return false;
      if (input.number <= skipped) continue;
      if (lines_.empty()) first_number_ = input.number;
      lines_.push_back({text_.size(), input.text.size(), input.crlf, input.is_valid});
      text_ += input.text;
    }
  } catch (...) {
    error_ = std::current_exception();
  }
  return !error_;
}

void LineBatch::clear() {
  text_.clear();
  lines_.clear();
  error_ = nullptr;
}

void LineBatch::rethrow() const {
  if (error_) std::rethrow_exception(error_);
}

bool is_total_label(std::string_view cell) {
  return cell.starts_with("Total") || cell.starts_with("TOTAL") || cell == "total" || cell == "Grand Total" || cell == "Sum";
}

std::optional<std::uint64_t> count_ordinary_rows(const LineBatch& batch, const CsvLayout& layout, const CsvOptions& options,
                                                 const std::vector<ColumnSurvey>& known, std::size_t width, std::size_t bytes_max) {
  RowSplitter splitter(layout, options);
  std::vector<ColumnSurvey> surveys = known;
  const Place nowhere;
  std::uint64_t rows = 0;
  for (const LineBatch::Line& line : batch.lines()) {
    const RowSplitter::Row row = splitter.add(batch.text(line), line.crlf, line.is_valid);
    if (row == RowSplitter::Row::kOpen && splitter.text().size() <= bytes_max) continue;
    if (row != RowSplitter::Row::kCells || splitter.is_irregular()) return std::nullopt;
    const std::span<const CsvCell> cells = splitter.cells();
    const std::string_view first = cells.front().text;
    if ((first.empty() && !has_filled(cells)) || is_total_label(first)) return std::nullopt;
    if (width < surveys.size() && has_filled(cells.subspan(width))) return std::nullopt;
    for (std::size_t i = 0; i < surveys.size(); ++i) surveys[i].add(cells[i], nowhere);
    ++rows;
  }
  if (splitter.is_open() || !std::ranges::equal(surveys, known, &ColumnSurvey::has_same_findings)) return std::nullopt;
  return rows;
}

}  // namespace sluice::readers
