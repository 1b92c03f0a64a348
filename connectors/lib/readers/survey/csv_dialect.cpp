// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>

#include <sluice/csv_writer.hpp>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/plan.hpp"
#include "connectors/lib/readers/survey/csv_layout.hpp"

namespace sluice::readers {
namespace {

bool sample_contains(const LayoutQuestion& question, std::string_view text) {
  return std::ranges::any_of(question.lines, [&](const SampleLine& line) { return line.text.find(text) != std::string::npos; });
}

std::size_t misfits_of(const CsvSample& sample) {
  return sample.width == 1 ? sample.broken : sample.rows.size() - sample.fitting;
}

// Whether every text below the first row is in apostrophes.
bool quotes_with_apostrophes(const CsvSample& sample) {
  std::size_t quoted = 0;
  for (const SampleRow& row : sample.rows) {
    if (row.text.starts_with('"') || row.text.find(std::string{sample.layout.delimiter, '"'}) != std::string::npos) return false;
    for (std::size_t column = 0; column < row.extent; ++column) {
      const std::string_view cell = trim_cell(row.cells[column]);
      const bool is_quoted = cell.size() > 1 && cell.starts_with('\'') && cell.ends_with('\'');
      if (is_quoted) ++quoted;
      if (!is_quoted && row.shape(column) == CellShape::kWord && (&row != &sample.rows.front() || row.values > 0)) return false;
    }
  }
  // Below a plain header, the apostrophes may be part of the values.
  return quoted > 1 && sample.rows.front().text.find('\'') != std::string::npos;
}

// The sample of one delimiter, with the quoting that fits best.
CsvSample sample_with(const LayoutQuestion& question, const CsvLayout& dialect) {
  CsvSample best(question.lines, question.is_whole, dialect, question.options);
  const auto consider = [&](QuoteStyle style, bool is_padded, bool wins_tie) {
    CsvLayout changed = dialect;
    changed.style = style;
    changed.is_padded = is_padded;
    CsvSample other(question.lines, question.is_whole, changed, question.options);
    if (other.fitting >= best.fitting && misfits_of(other) < misfits_of(best) + (wins_tie ? 1 : 0)) best = std::move(other);
  };
  if (misfits_of(best) > 0 && sample_contains(question, std::string{dialect.delimiter, ' ', '"'})) consider(dialect.style, true, false);
  if (question.style || question.options.quoting != Quoting::kAuto || !question.options.escape.empty()) return best;
  if (misfits_of(best) > 0 && sample_contains(question, "\\\"")) consider(QuoteStyle::kEscapedQuotes, best.layout.is_padded, false);
  if (quotes_with_apostrophes(best)) consider(QuoteStyle::kApostrophes, best.layout.is_padded, true);
  return best;
}

// 0 if the delimiter does not divide the file.
int rank_of(const CsvSample& sample, const CsvOptions& options) {
  if (!options.columns.empty() && options.header_line == 0) return sample.width == options.columns.size() && sample.width > 1 ? 4 : 0;
  if (sample.width == 1) return 0;
  const bool splits_first = sample.rows.front().cells.size() > 1;
  if (options.header_line > 0 && !splits_first) return 0;
  const std::size_t body = sample.rows.size() - sample.first_fitting;
  if (sample.fitting == sample.rows.size()) return 5;
  if (sample.fitting == body && sample.labels(sample.first_fitting) > 0) return 4;
  if (sample.fitting > 1 && sample.fitting * 2 > body && (splits_first || sample.first_fitting < 100)) return splits_first ? 3 : 2;
  return splits_first ? 1 : 0;
}

auto merit_of(const CsvSample& sample, const LayoutQuestion& question) {
  const char delimiter = sample.layout.delimiter;
  // Cells rarely contain a tab.
  const bool is_favoured = delimiter == '\t' || (delimiter == '|' && question.extension == ".psv");
  const std::size_t values_percent = sample.values * 100 / std::max<std::size_t>(1, sample.rows.size() * sample.width);
  return std::tuple(rank_of(sample, question.options), sample.fitting, SIZE_MAX - sample.torn, is_favoured, values_percent);
}

// Whether the delimiter is more probably part of the values, as in 25 Mar 1990, 12 High Street or 10:30.
bool splits_values(const LayoutQuestion& question, const CsvSample& sample) {
  const bool is_space = sample.layout.delimiter == ' ';
  if (is_space && question.is_declared_csv && !sample_contains(question, " \"") && !sample_contains(question, "\" ")) return true;
  return std::ranges::all_of(std::span(sample.rows).subspan(1), [&](const SampleRow& row) {
    const CellShape shape = shape_of_cell(row.text);
    return is_space ? shape == CellShape::kTime : is_value(shape);
  });
}

// Ordinary values contain these delimiters, so the evidence must be complete.
std::optional<CsvSample> sample_with_rare_delimiter(const LayoutQuestion& question, CsvLayout dialect) {
  for (const char delimiter : std::string_view("\x01\x1F^~: ")) {
    if (!sample_contains(question, {&delimiter, 1})) continue;
    dialect.delimiter = delimiter;
    CsvSample sample = sample_with(question, dialect);
    if (sample.width == 1 || misfits_of(sample) > 0 || (delimiter >= ' ' && splits_values(question, sample))) continue;
    if (delimiter < ' ' || (sample.labels(0) > 0 && (delimiter != ' ' || (sample.width > 2 && sample.rows.size() > 2)))) return sample;
  }
  return std::nullopt;
}

}  // namespace

CsvSample choose_dialect(const LayoutQuestion& question) {
  const CsvOptions& options = question.options;
  CsvLayout dialect{
      .style = question.style.value_or(QuoteStyle::kConfigured), .keeps_crlf = false, .top_lines = std::max(options.header_line, 1U) - 1};
  std::string delimiters = options.delimiter == "auto" ? ",;\t|" : options.delimiter;
  // Excel's way to name the delimiter.
  if (const std::string_view first = question.lines.empty() ? std::string_view() : question.lines.front().text;
      first.starts_with("sep=") && is_csv_delimiter(first.substr(4))) {
    if (options.delimiter == "auto" || options.header_line < 2) delimiters = first.substr(4);
    if (dialect.top_lines == 0) dialect.top_lines = 1;
  }
  dialect.delimiter = delimiters.front();
  CsvSample best = sample_with(question, dialect);
  char rival = '\0';
  for (const char delimiter : delimiters.substr(1)) {
    if (!sample_contains(question, {&delimiter, 1})) continue;
    dialect.delimiter = delimiter;
    CsvSample sample = sample_with(question, dialect);
    const auto order = merit_of(sample, question) <=> merit_of(best, question);
    if (rank_of(sample, options) == 0 || std::is_lt(order)) continue;
    rival = std::is_eq(order) ? delimiter : '\0';
    if (std::is_gt(order)) best = std::move(sample);
  }
  if (rival != '\0' && options.columns.empty()) {
    const auto choice = [](char each) { return Choice{delimiter_name(each) + " separate the fields", {delimiter_option(each)}}; };
    throw Problem(best.rows[best.first_fitting].line,
                  fmt::format("the rows can be split at {} or at {}", delimiter_name(best.layout.delimiter), delimiter_name(rival)),
                  {choice(best.layout.delimiter), choice(rival)});
  }
  if (rank_of(best, options) > 0) return best;
  if (delimiters.size() > 1 && options.header_line == 0 && options.columns.empty()) {
    if (std::optional<CsvSample> rare = sample_with_rare_delimiter(question, dialect)) return std::move(*rare);
  }
  if (options.columns.empty()) best.width = 1;
  return best;
}

bool is_tabular(const CsvSample& sample) {
  const std::size_t body = sample.rows.size() - sample.first_fitting;
  if (sample.width == 1 || body < 2) return false;
  const SampleRow& first = sample.rows[sample.first_fitting];
  if (first.values == 0 && sample.labels(sample.first_fitting) > 0) return sample.fitting * 2 >= body;
  // Sentences have a space after each comma, and some logs have one comma in each timestamp.
  if (misfits_of(sample) > 0) return false;
  if (first.values == first.filled || sample.layout.delimiter == '\t') return true;
  return !first.cells[1].starts_with(' ') && (first.values == 0 || sample.width > 2 || first.text.find(' ') == std::string::npos);
}

bool is_lone_header(const CsvSample& sample) {
  if (sample.rows.size() != 1 || sample.width == 1) return false;
  const SampleRow& row = sample.rows.front();
  const auto is_usual_name = [](const std::string& cell) {
    constexpr auto kNames =
        std::to_array<std::string_view>({"id", "name", "date", "time", "timestamp", "value", "amount", "count", "price"});
    const std::string name = folded_name(cell);
    return name.ends_with("_id") || std::ranges::count(kNames, name) > 0;
  };
  return row.values == 0 && std::ranges::any_of(row.cells, is_usual_name);
}

std::string delimiter_name(char delimiter) {
  constexpr std::array kNames{"commas", "semicolons", "tabs", "vertical bars", "spaces", "colons"};
  const std::size_t index = std::string_view(",;\t| :").find(delimiter);
  return index < kNames.size() ? kNames[index] : fmt::format("{:?} characters", delimiter);
}

std::string delimiter_option(char delimiter) {
  return "csv.delimiter=" + (delimiter <= ' ' ? json_quoted({&delimiter, 1}) : std::string(1, delimiter));
}

std::vector<Choice> encoding_choices() {
  return {{"it comes from Windows in a Western language", {"encoding=windows-1252"}},
          {"it comes from Windows in a Central European language", {"encoding=windows-1250"}},
          {"it comes from an older Mac", {"encoding=macintosh"}}};
}

}  // namespace sluice::readers
