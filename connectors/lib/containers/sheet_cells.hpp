// SPDX-License-Identifier: Apache-2.0
// The cells of one sheet, whatever the workbook's format. They are kept on disk.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/containers/cell_range.hpp"
#include "connectors/lib/containers/cell_text.hpp"
#include "connectors/lib/containers/shared_strings.hpp"
#include "connectors/lib/containers/workspace.hpp"

namespace sluice::containers {

struct StoredCell {
  std::uint32_t column = 0;
  StoredKind kind = StoredKind::kText;
  bool passes_for_value = false;  // as append_text() has returned it
  bool is_total = false;
  std::string_view text = {};  // escaped

  [[nodiscard]] bool is_null() const { return kind >= StoredKind::kError; }
};

// Rows must come in rising order, and the cells of a row in any order. The functions throw ContainerError and CancelledError.
class SheetCells {
 public:
  // `space` must outlive the cells.
  SheetCells(std::string name, bool counts_from_1904, Workspace& space);

  // `role` comes from role_of_builtin_format() or role_of_format(). A number that is not finite becomes the error #NUM!.
  void add_number(CellPlace place, double number, NumberRole role);
  // `text` is UTF-8. An empty text adds no cell.
  void add_text(CellPlace place, std::string_view text);
  void add_shared(CellPlace place, SharedStrings& strings, std::uint64_t index);
  void add_boolean(CellPlace place, bool value);
  // The cell is null, and the plan names it. `error` is a text such as #DIV/0!.
  void add_error(CellPlace place, std::string_view error);
  // The same for a formula without a stored result.
  void add_missing_result(CellPlace place);
  // Marks the cell that was added last as a formula that sums up other cells of its column. A parser that sees no formulas need not call
  // it.
  void mark_as_total();

  // These take the stored text of .xlsx. A number that is malformed becomes text.
  void add_xml_number(CellPlace place, std::string_view stored, NumberRole role);
  void add_xml_text(CellPlace place, std::string_view stored);
  void add_iso_time(CellPlace place, std::string_view stored, NumberRole role);

  // Ends the last row. The functions below need that.
  void finish();
  // The cells that are not null.
  [[nodiscard]] std::uint64_t values() const { return values_; }
  [[nodiscard]] bool has_values() const { return values_ > 0; }
  // Visits each row that has cells in the range, with these cells from left to right.
  void scan(const CellRange& range, const std::function<void(std::uint32_t row, std::span<const StoredCell> cells)>& visit);

 private:
  // The file has a RowHead for each row, then its entries, and then their texts.
  struct RowHead {
    std::uint32_t row;
    std::uint32_t entries;
    std::uint32_t text_bytes;
  };
  struct Entry {
    std::uint32_t offset;
    std::uint32_t size;
    std::uint16_t column;
    StoredKind kind;
    std::uint8_t flags;
  };
  struct RowOffset {
    std::uint32_t row;
    std::uint64_t offset;
  };

  [[noreturn]] void refuse(std::uint32_t row, std::string_view cause) const;
  // Returns the buffer for the cell's text.
  std::string& begin_cell(CellPlace place);
  void end_cell(StoredKind kind, bool passes_for_value = false);
  void end_row();

  std::string name_;
  bool counts_from_1904_;
  Workspace& space_;
  ScratchFile file_;
  std::vector<RowOffset> index_;  // of a few rows
  CellPlace place_;
  std::size_t cell_offset_ = 0;
  std::vector<Entry> entries_;  // of the open row
  std::string text_;
  std::uint32_t stored_row_ = 0;  // the last one
  std::uint64_t scanned_bytes_ = 0;
  std::uint64_t values_ = 0;
};

}  // namespace sluice::containers
