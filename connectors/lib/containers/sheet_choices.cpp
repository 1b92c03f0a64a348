// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/sheet_choices.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::containers {
namespace {

constexpr std::size_t kListedSheetsMax = 50;

std::string in_apostrophes(std::string_view name) {
  std::string quoted = "'";
  for (const char c : name) quoted.append(c == '\'' ? 2 : 1, c);
  return quoted + '\'';
}

bool ends_sheet_name(std::string_view value, std::size_t at) {
  return at == value.size() || (at < value.size() && (value[at] == '!' || value[at] == '='));
}

}  // namespace

SheetChoices::SheetChoices(const std::vector<std::string>& values) {
  for (const std::string& value : values) {
    if (std::ranges::count(values_, value, &Value::text) == 0) values_.push_back({value});
  }
}

std::optional<NameMatch> SheetChoices::match(std::size_t index, const std::string& sheet) const {
  const std::string& value = values_[index].text;
  std::optional<NameMatch> best;
  for (const std::string& name : {in_apostrophes(sheet), sheet, std::string(readers::trim_cell(sheet))}) {
    if (name.empty() || !ends_sheet_name(value, name.size())) continue;
    if (readers::folded_name(value.substr(0, name.size())) != readers::folded_name(name)) continue;
    const NameMatch found{name.size(), name.size() >= sheet.size() && value.starts_with(name)};
    if (!best || found > *best) best = found;
  }
  return best;
}

bool SheetChoices::omits_name(std::size_t index) const {
  return !values_[index].text.empty() && ends_sheet_name(values_[index].text, 0);
}

std::optional<SheetChoice> SheetChoices::take(std::size_t index, NameMatch match) {
  values_[index].has_sheet = true;
  SheetChoice choice{.text = values_[index].text, .name_size = match.size};
  const std::string_view rest = std::string_view(choice.text).substr(match.size);
  const std::size_t equals = std::min(rest.find('='), rest.size());
  if (equals < rest.size()) choice.table = rest.substr(equals + 1);
  if (equals > 0) choice.range = TableRange::parse(rest.substr(1, equals - 1));
  if (equals > 0 && !choice.range) {
    refuse(choice.text, fmt::format("{:?} is not a range; write its top left and bottom right cells as in A3:F20, leave its end open as in "
                                    "A3:F, join rows of the same columns as in A3:F3,A5:F20, or put up to {} header rows before a slash as "
                                    "in A3:F4/A5:F",
                                    rest.substr(1, equals - 1), kHeaderRowsMax));
  } else if (equals < rest.size() && choice.table.empty()) {
    refuse(choice.text, "the name of a table must follow the =");
  } else {
    return choice;
  }
  return std::nullopt;
}

void SheetChoices::add_workbook(const std::string& shown, const std::vector<std::string>& sheets, bool has_choice) {
  std::string listed;
  for (std::size_t i = 0; i < std::min(sheets.size(), kListedSheetsMax); ++i) listed += fmt::format("{}{:?}", i > 0 ? ", " : "", sheets[i]);
  if (sheets.size() > kListedSheetsMax) listed += fmt::format(" and {} more", sheets.size() - kListedSheetsMax);
  workbooks_.push_back({shown, listed.empty() ? "no sheets" : listed, has_choice});
}

void SheetChoices::note_empty_sheet(const std::string& value, const std::string& workbook) {
  if (empty_sheet_.empty())
    empty_sheet_ = fmt::format("--sheet {}: the sheet has not even a header in {}", value, readers::without_directory(workbook));
}

void SheetChoices::refuse(const std::string& value, const std::string& cause) {
  if (problem_.empty()) problem_ = fmt::format("--sheet {}: {}", value, cause);
}

std::string SheetChoices::problem(bool adds_files, const std::function<bool(const std::string&)>& is_excluded) const {
  if (!problem_.empty() || values_.empty()) return problem_;
  const auto first = std::ranges::find_if_not(workbooks_, is_excluded, &Workbook::shown);
  if (first == workbooks_.end()) return adds_files ? "" : "--sheet needs an Excel workbook, and the input has none";
  if (const auto unknown = std::ranges::find(values_, false, &Value::has_sheet); unknown != values_.end())
    return fmt::format("--sheet {} names no sheet; {} has {}", unknown->text, readers::without_directory(first->shown), first->sheets);
  for (const Workbook& workbook : workbooks_) {
    if (workbook.has_choice || is_excluded(workbook.shown)) continue;
    return fmt::format("no --sheet names a sheet of {}, which has {}; add one, or leave this workbook out of the source",
                       readers::without_directory(workbook.shown), workbook.sheets);
  }
  return adds_files ? "" : empty_sheet_;
}

}  // namespace sluice::containers
