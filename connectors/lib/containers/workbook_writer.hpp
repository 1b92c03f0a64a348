// SPDX-License-Identifier: Apache-2.0
// Turns the cells of a workbook of any format into the files that SheetFacts describes, one for each range that is to be loaded.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/containers/sheet_cells.hpp"
#include "connectors/lib/containers/sheet_choices.hpp"

namespace sluice::containers {

// A range that the workbook declares as a table.
struct DeclaredTable {
  std::string name = {};
  CellRange range = {};  // with its header and its totals
  bool has_header = true;
  std::uint32_t totals_rows = 0;
  std::vector<std::string> columns = {};  // their names
};

struct SheetHead {
  std::string name = {};
  bool is_hidden = false;
  std::vector<DeclaredTable> tables = {};
};

// The functions throw ContainerError and CancelledError.
class WorkbookWriter {
 public:
  // `shown` names the workbook. `space` must outlive the writer.
  WorkbookWriter(std::string shown, bool counts_from_1904, Workspace& space);

  // Call it for each worksheet, also a hidden one, in the workbook's order. `read` adds the sheet's cells.
  void add_sheet(const SheetHead& head, const std::function<void(SheetCells&)>& read);
  // Appends the sheets. A blank one is an input without bytes.
  void finish(std::vector<readers::SurveyInput>& inputs);

 private:
  struct Sheet {
    SheetHead head;
    std::size_t number;
    SheetCells cells;
  };
  // The sheet that fits a choice best so far. A later sheet can have a longer name.
  struct Candidate {
    std::shared_ptr<Sheet> sheet = {};
    NameMatch match = {};
  };

  void write_chosen_sheets();
  // It may have had rows the day before.
  void add_blank_sheet(const std::string& name);
  void write_sheet(Sheet& sheet, const std::vector<SheetChoice>& choices);
  [[nodiscard]] std::string unused_member_name(const std::string& wanted, const std::string& table);

  std::string shown_;
  bool counts_from_1904_;
  Workspace& space_;
  std::vector<std::string> names_;  // of all sheets
  std::set<std::string> sheet_members_;
  std::map<std::pair<std::string, std::string>, std::size_t> member_uses_;  // by the table that --sheet gives, and the name
  std::vector<Candidate> candidates_;                                       // one for each choice
  std::vector<std::string> unchosen_;
  std::vector<readers::SurveyInput> inputs_;
};

}  // namespace sluice::containers
