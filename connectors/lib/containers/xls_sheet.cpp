// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/xls_sheet.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

namespace sluice::containers {
namespace {

constexpr std::size_t kXlsRowsMax = 65'536;
constexpr std::size_t kXlsColumnsMax = 256;
constexpr std::size_t kXlsTablesMax = 1000;

// Each of these records starts with its row and its column.
bool holds_cells(XlsRecord type) {
  using enum XlsRecord;
  return type == kSharedLabel || type == kShortNumber || type == kShortNumbers || type == kNumber || type == kFormula || type == kLabel ||
         type == kRichLabel || type == kBoolOrError || type == kFormula3 || type == kFormula4 ||
         (type >= kInteger2 && type <= kBoolOrError2);
}

// An RK number is an integer of 30 bits, or the first 30 bits of a double. Either may count hundredths.
double short_number(std::uint32_t bits) {
  const double number = (bits & 2U) != 0 ? static_cast<std::int32_t>(bits) >> 2 : std::bit_cast<double>(std::uint64_t{bits & ~3U} << 32U);
  return (bits & 1U) != 0 ? number / 100 : number;
}

std::string_view xls_error_text(std::uint32_t code) {
  switch (code) {
    case 0x00:
      return "#NULL!";
    case 0x07:
      return "#DIV/0!";
    case 0x0F:
      return "#VALUE!";
    case 0x17:
      return "#REF!";
    case 0x1D:
      return "#NAME?";
    case 0x24:
      return "#NUM!";
    default:
      return "#N/A";
  }
}

// Whether a formula is the SUM of several cells above it in its column. Its tokens are then an area and the function: [MS-XLS] 2.5.198.
bool sums_cells_above(std::string_view tokens, unsigned row, unsigned column) {
  constexpr unsigned kArea = 0x25, kSharedArea = 0x2D, kIsRelativeRow = 0x8000, kIsRelativeColumn = 0x4000;
  using std::string_view_literals::operator""sv;
  if (tokens.size() != 13 || (tokens.substr(9, 2) != "\x19\x10" && tokens.substr(10) != "\x01\x04\0"sv)) return false;
  const unsigned kind = static_cast<std::uint8_t>(tokens[0]);
  if (kind != kArea && kind != kSharedArea) return false;
  std::array<unsigned, 2> rows{};
  for (std::size_t corner = 0; corner < 2; ++corner) {
    const unsigned field = u16_at(tokens, 5 + 2 * corner);
    const unsigned relative = kind == kSharedArea ? field : 0;
    rows[corner] = (u16_at(tokens, 1 + 2 * corner) + ((relative & kIsRelativeRow) != 0 ? row : 0)) % kXlsRowsMax;
    if ((field + ((relative & kIsRelativeColumn) != 0 ? column : 0)) % kXlsColumnsMax != column) return false;
  }
  return rows[0] < rows[1] && rows[1] < row;
}

// [MS-XLS] 2.4.114 and 2.5.266.
void read_declared_table(XlsRecords& records, std::vector<DeclaredTable>& tables) {
  constexpr unsigned kIsSingleCell = 1U << 9U;
  DeclaredTable table;
  records.skip(4);
  table.range.first.row = records.u16() + 1U;
  table.range.last.row = records.u16() + 1U;
  table.range.first.column = records.u16() + 1U;
  table.range.last.column = records.u16() + 1U;
  records.skip(7);
  const std::uint64_t ranges = records.u16();
  records.skip(6 + 8 * ranges + 8);
  table.has_header = records.u32() != 0;
  table.totals_rows = records.u32() != 0 ? 1 : 0;
  records.skip(12);
  if ((records.u32() & kIsSingleCell) != 0) return;
  records.skip(32);
  table.name = records.unicode(records.u16());
  const auto [first, last] = table.range;
  if (first.row > last.row || first.column > last.column || last.column > kXlsColumnsMax) records.refuse("has a table without a range");
  if (tables.size() == kXlsTablesMax) records.refuse("has more than 1,000 tables");
  tables.push_back(std::move(table));
}

// Excel stores the cells by rows, but other writers store them as a program sets them, and the last value of a cell counts. The first pass
// therefore finds the runs of records that belong to one row, and the second reads them in the order of the rows.
class XlsSheet {
 public:
  XlsSheet(XlsRecords& records, XlsContext& context) : records_(records), context_(context) {}

  void find_rows(std::vector<DeclaredTable>& tables) {
    while (records_.next()) {
      if (records_.type() == XlsRecord::kTable || records_.type() == XlsRecord::kExtendedTable) {
        read_declared_table(records_, tables);
      } else if (holds_cells(records_.type())) {
        const auto offset = static_cast<std::uint32_t>(records_.offset());
        const std::uint16_t row = records_.u16();
        if (runs_.empty() || runs_.back().row != row) runs_.push_back({row, offset});
        if (runs_.size() > kXlsRowsMax * kXlsColumnsMax) records_.refuse("has more cells than its format allows");
      }
    }
    std::ranges::sort(runs_);
  }

  void read_rows(SheetCells& out) {
    for (std::size_t at = 0; at < runs_.size(); ++at) {
      read_run(runs_[at]);
      if (at + 1 < runs_.size() && runs_[at + 1].row == runs_[at].row) continue;
      for (const std::uint16_t column : filled_) write_cell({runs_[at].row + 1U, column + 1U}, out);
      filled_.clear();
    }
  }

 private:
  struct Run {
    std::uint16_t row;
    std::uint32_t offset;

    auto operator<=>(const Run&) const = default;
  };

  struct Cell {
    enum Kind : std::uint8_t { kNone, kNumber, kText, kSharedText, kBoolean, kError, kMissingResult };

    Kind kind = kNone;
    NumberRole role = NumberRole::kNumber;
    bool is_total = false;
    std::uint32_t code = 0;  // of a shared string, a boolean or an error
    double number = 0;
    std::string text = {};
  };

  void read_run(const Run& run) {
    records_.seek(run.offset);
    for (Cell* last = nullptr; records_.next();) {
      const XlsRecord type = records_.type();
      if (holds_cells(type)) {
        if (records_.u16() != run.row) return;
        last = &read_cells(type);
      }
      if (last == nullptr) continue;
      if ((type == XlsRecord::kFormulaText || type == XlsRecord::kFormulaText2) && last->kind == Cell::kMissingResult)
        read_text(*last, type == XlsRecord::kFormulaText2);
      if ((type == XlsRecord::kFormula || type == XlsRecord::kSharedFormula) && context_.version == 8) {
        // The first cell that shares a formula is followed by it.
        const std::size_t tokens = std::min<std::size_t>(type == XlsRecord::kFormula ? 8 : 10, records_.rest().size());
        last->is_total = sums_cells_above(records_.rest().substr(tokens), run.row, static_cast<unsigned>(last - cells_.data()));
      }
    }
  }

  // Reads the cell's style too.
  Cell& begin_cell(std::size_t column, bool is_version_2) {
    if (column >= kXlsColumnsMax) records_.refuse("has a cell beyond the 256 columns that its format allows");
    Cell& cell = cells_[column];
    if (cell.kind == Cell::kNone) {
      filled_.push_back(static_cast<std::uint16_t>(column));
    } else if (runs_.back().row == kXlsRowsMax - 1) {
      // An export that ignores the limit starts again at the first row.
      records_.refuse("has more than the 65,536 rows that its format allows, and they overwrite each other");
    }
    const std::uint16_t style = records_.u16();
    cell.role = style < context_.styles.size() ? context_.styles[style] : NumberRole::kNumber;
    if (is_version_2) {
      cell.role = context_.role_of(style >> 8U & 0x3FU);
      records_.skip(1);
    }
    cell.kind = Cell::kNumber;
    cell.is_total = false;
    return cell;
  }

  // Returns the record's last cell.
  Cell& read_cells(XlsRecord type) {
    using enum XlsRecord;
    std::size_t column = records_.u16();
    const bool is_version_2 = type < kFormula || (type == kFormula && context_.version == 2);
    Cell* cell = &begin_cell(column, is_version_2);
    switch (type) {
      case kInteger2:
        cell->number = records_.u16();
        break;
      case kNumber2:
      case kNumber:
        cell->number = std::bit_cast<double>(records_.u64());
        break;
      case kShortNumber:
        cell->number = short_number(records_.u32());
        break;
      case kShortNumbers:
        cell->number = short_number(records_.u32());
        while (records_.rest().size() > 2) {
          cell = &begin_cell(++column, false);
          cell->number = short_number(records_.u32());
        }
        if (records_.u16() != column) records_.refuse("has a row of numbers with the wrong length");
        break;
      case kLabel2:
      case kLabel:
      case kRichLabel:
        read_text(*cell, is_version_2);
        break;
      case kSharedLabel:
        cell->kind = Cell::kSharedText;
        cell->code = records_.u32();
        break;
      case kBoolOrError2:
      case kBoolOrError:
        cell->code = records_.u8();
        cell->kind = records_.u8() != 0 ? Cell::kError : Cell::kBoolean;
        break;
      default:
        read_result(*cell);
    }
    return *cell;
  }

  void read_text(Cell& cell, bool is_version_2) {
    cell.kind = Cell::kText;
    cell.text = context_.read_text(records_, is_version_2 ? records_.u8() : records_.u16());
  }

  // A formula stores a double, or another result in the bits of a NaN. A text follows in a record of its own.
  void read_result(Cell& cell) {
    constexpr std::array kKinds{Cell::kMissingResult, Cell::kBoolean, Cell::kError, Cell::kText};
    const std::uint64_t bits = records_.u64();
    cell.number = std::bit_cast<double>(bits);
    if (bits >> 48U != 0xFFFF) return;
    if ((bits & 0xFFU) >= kKinds.size()) records_.refuse("has a formula with an unknown kind of result");
    cell.kind = kKinds[bits & 0xFFU];
    cell.code = bits >> 16U & 0xFFU;
    cell.text.clear();
  }

  void write_cell(CellPlace place, SheetCells& out) {
    Cell& cell = cells_[place.column - 1];
    switch (std::exchange(cell.kind, Cell::kNone)) {
      case Cell::kNumber:
        out.add_number(place, cell.number, cell.role);
        if (cell.is_total) out.mark_as_total();
        return;
      case Cell::kText:
        return out.add_text(place, cell.text);
      case Cell::kSharedText:
        return out.add_shared(place, context_.strings, cell.code);
      case Cell::kBoolean:
        return out.add_boolean(place, cell.code != 0);
      case Cell::kError:
        return out.add_error(place, xls_error_text(cell.code));
      default:
        return out.add_missing_result(place);
    }
  }

  XlsRecords& records_;
  XlsContext& context_;
  std::vector<Run> runs_;
  std::array<Cell, kXlsColumnsMax> cells_;  // of one row
  std::vector<std::uint16_t> filled_;       // their columns
};

}  // namespace

NumberRole XlsContext::role_of(std::uint16_t format) const {
  if (const auto found = formats.find(format); found != formats.end()) return found->second;
  if (version >= 5) return role_of_builtin_format(format);
  // Version 2 lacks the two formats for fractions, which precede the dates.
  return version == 2 && format <= 20 ? role_of_builtin_format(format + 2U) : NumberRole::kNumber;
}

void add_xls_sheet(XlsRecords& records, XlsContext& context, SheetHead head, WorkbookWriter& book) {
  XlsSheet sheet(records, context);
  sheet.find_rows(head.tables);
  book.add_sheet(head, [&](SheetCells& cells) { sheet.read_rows(cells); });
}

}  // namespace sluice::containers
