// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/workbook_writer.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/containers/container_error.hpp"
#include "connectors/lib/containers/sheet_ranges.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::containers {
namespace {

std::string as_member_name(std::string name) {
  std::ranges::replace(name, '/', '_');
  return name;
}

}  // namespace

WorkbookWriter::WorkbookWriter(std::string shown, bool counts_from_1904, Workspace& space)
    : shown_(std::move(shown)),
      counts_from_1904_(counts_from_1904),
      space_(space),
      candidates_(space.choices != nullptr ? space.choices->size() : 0) {}

void WorkbookWriter::add_sheet(const SheetHead& head, const std::function<void(SheetCells&)>& read) {
  if (!sheet_members_.insert(as_member_name(head.name)).second)
    throw ContainerError(fmt::format("the workbook lists the sheet {:?} twice", head.name));
  names_.push_back(head.name);
  std::shared_ptr<Sheet> sheet;
  const auto read_once = [&]() -> Sheet& {
    if (sheet) return *sheet;
    sheet = std::make_shared<Sheet>(Sheet{head, names_.size() - 1, SheetCells(head.name, counts_from_1904_, space_)});
    read(sheet->cells);
    sheet->cells.finish();
    return *sheet;
  };
  if (candidates_.empty()) return write_sheet(read_once(), {});
  for (std::size_t i = 0; i < candidates_.size(); ++i) {
    Candidate& best = candidates_[i];
    if (const std::optional<NameMatch> match = space_.choices->match(i, head.name); match && (!best.sheet || *match > best.match)) {
      read_once();
      best = {sheet, *match};
    } else if (!best.sheet && !head.is_hidden && space_.choices->omits_name(i) && read_once().cells.has_values()) {
      best = {sheet};
    }
  }
}

void WorkbookWriter::write_chosen_sheets() {
  for (std::size_t number = 0; number < names_.size(); ++number) {
    const auto has_sheet = [&](const Candidate& each) { return each.sheet && each.sheet->number == number; };
    if (std::ranges::none_of(candidates_, has_sheet)) unchosen_.push_back(as_member_name(names_[number]));
  }
  for (std::size_t number = 0; number < names_.size(); ++number) {
    Sheet* sheet = nullptr;
    std::vector<SheetChoice> choices;
    for (std::size_t i = 0; i < candidates_.size(); ++i) {
      if (!candidates_[i].sheet || candidates_[i].sheet->number != number) continue;
      sheet = candidates_[i].sheet.get();
      if (std::optional<SheetChoice> choice = space_.choices->take(i, candidates_[i].match)) choices.push_back(*std::move(choice));
    }
    if (sheet != nullptr && sheet->cells.has_values()) {
      if (!choices.empty()) write_sheet(*sheet, choices);
      continue;
    }
    if (sheet != nullptr) add_blank_sheet(names_[number]);
    if (!choices.empty()) space_.choices->note_empty_sheet(choices.front().text, shown_);
    inputs_.push_back({.shown = fmt::format("{}/{}", shown_, as_member_name(names_[number])),
                       .unreadable = sheet != nullptr ? "the sheet is empty" : "--sheet does not select it"});
  }
  const bool has_choice = std::ranges::any_of(candidates_, [](const Candidate& each) { return each.sheet != nullptr; });
  space_.choices->add_workbook(shown_, names_, has_choice);
}

std::string WorkbookWriter::unused_member_name(const std::string& wanted, const std::string& table) {
  const std::string base = as_member_name(wanted);
  std::size_t& uses = member_uses_[{table, base}];
  return ++uses == 1 ? base : unused_member_name(fmt::format("{}_{}", base, uses), table);
}

void WorkbookWriter::add_blank_sheet(const std::string& name) {
  inputs_.push_back(UnpackedFile(space_, fmt::format("{}/{}", shown_, as_member_name(name))).finish(".tsv"));
  inputs_.back().sheet = std::make_shared<readers::SheetFacts>();
}

void WorkbookWriter::write_sheet(Sheet& sheet, const std::vector<SheetChoice>& choices) {
  if (!sheet.cells.has_values()) return add_blank_sheet(sheet.head.name);
  const std::vector<SheetRange> ranges = ranges_of_sheet(sheet.head, choices, sheet.cells, space_);
  for (const SheetRange& range : ranges) {
    const SheetChoice* const choice = range.choice;
    RangeRequest request = range.request;
    request.facts.name = choice != nullptr ? choice->text.substr(0, choice->name_size) : sheet.head.name;
    request.facts.is_chosen = choice != nullptr && choice->name_size > 0;
    request.facts.table = choice != nullptr ? choice->table : "";
    request.facts.unchosen = unchosen_;
    const std::string shown = fmt::format("{}/{}", shown_, unused_member_name(sheet.head.name + range.suffix, request.facts.table));
    std::optional<readers::SurveyInput> input = write_range(sheet.cells, std::move(request), shown, space_);
    if (choice != nullptr && choice->range && (!input || (choice->range->names_first_row && input->sheet->first_row == 0))) {
      const std::string book = readers::without_directory(shown_);
      space_.choices->refuse(choice->text, !input ? fmt::format("the range has no values in {}", book)
                                                  : fmt::format("row {} is empty in {}, but the range must start with its header",
                                                                choice->range->bounds.first.row, book));
    }
    if (input) inputs_.emplace_back(*std::move(input)).is_hidden = sheet.head.is_hidden && choice == nullptr;
  }
}

void WorkbookWriter::finish(std::vector<readers::SurveyInput>& inputs) {
  if (!candidates_.empty()) write_chosen_sheets();
  const auto is_visible = [](const readers::SurveyInput& input) { return input.sheet && input.size > 0 && !input.is_hidden; };
  const bool shows_one = std::ranges::count_if(inputs_, is_visible) == 1;
  for (readers::SurveyInput& input : inputs_) {
    input.sheet_number = inputs.size() + 1;
    // The table of a sheet that the user has named does not depend on the other sheets.
    input.is_only_sheet = shows_one && is_visible(input) && !input.sheet->is_chosen;
    inputs.push_back(std::move(input));
  }
}

}  // namespace sluice::containers
