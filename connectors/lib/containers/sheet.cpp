// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/sheet.hpp"

#include <algorithm>
#include <charconv>

#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/spellings.hpp"

namespace sluice::containers {
namespace {

// The range of a total is near the start of its formula.
constexpr std::size_t kFormulaBytesMax = 256;

// Whether the formula aggregates several other cells of its column, as SUM(B2:B9) does in B10. Files have the English names in every
// language.
bool aggregates_own_column(std::string_view formula, CellPlace place) {
  for (const std::string_view function : {"SUM(", "SUBTOTAL(", "AVERAGE("}) {
    const std::size_t start = formula.find(function);
    if (start == std::string_view::npos) continue;
    std::string_view arguments = formula.substr(start + function.size());
    arguments = arguments.substr(0, arguments.find(')'));
    const std::optional<CellRange> range = CellRange::parse(arguments.substr(arguments.rfind(',') + 1));
    if (range && range->first.column == place.column && range->last.column == place.column && range->first.row < range->last.row &&
        !range->has_row(place.row)) {
      return true;
    }
  }
  return false;
}

class SheetReader final : public XmlHandler {
 public:
  SheetReader(CellContext& context, SheetCells& cells) : context_(context), cells_(cells) {}

  void open(std::string_view name, const XmlAttributes& attributes) override {
    if (is_in_cell_) {
      is_in_formula_ = name == "f";
      has_formula_ = has_formula_ || is_in_formula_;
      // An inline string replaces a value before it.
      if (name == "is") text_.value.clear();
      has_value_ = has_value_ || name == "v" || name == "is";
      text_.open(name);
    } else if (is_in_data_ && name == "c") {
      begin_cell(attributes);
    } else if (is_in_data_ && name == "row") {
      next_row_ = read_index(attributes["r"]).value_or(0);
      column_ = 0;
    } else if (name == "sheetData") {
      is_in_data_ = true;
    }
  }

  void close(std::string_view name) override {
    is_in_formula_ = false;
    if (is_in_cell_) return name == "c" ? end_cell() : text_.close(name);
    if (name == "sheetData") is_in_data_ = false;
    if (!is_in_data_ || name != "row") return;
    row_ = row();
    next_row_ = 0;
  }

  void text(std::string_view part) override {
    if (is_in_formula_) formula_ += part.substr(0, kFormulaBytesMax - formula_.size());
    if (is_in_cell_) text_.text(part);
  }

 private:
  // SheetCells refuses a place just beyond the limits.
  [[nodiscard]] std::uint32_t row() const {
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(next_row_ != 0 ? next_row_ : row_ + 1, kSheetRowsMax + 1));
  }

  void begin_cell(const XmlAttributes& attributes) {
    std::uint32_t column = 0;
    std::string_view place = attributes["r"];
    for (; !place.empty() && readers::is_ascii_letter(place.front()) && column <= kSheetColumnsMax; place.remove_prefix(1))
      column = column * 26 + (static_cast<unsigned char>(place.front()) & 0x1FU);
    column_ = std::min(column != 0 ? column : column_ + 1, kSheetColumnsMax + 1);
    if (next_row_ == 0) next_row_ = read_index(place).value_or(0);
    type_ = attributes["t"];
    const std::uint64_t style = read_index(attributes["s"]).value_or(0);
    role_ = style < context_.styles.size() ? context_.styles[style] : NumberRole::kNumber;
    text_ = {};
    formula_.clear();
    is_in_cell_ = true;
    has_formula_ = has_value_ = false;
  }

  void end_cell() {
    is_in_cell_ = false;
    const std::string& value = text_.value;
    const CellPlace place{row(), column_};
    if (value.empty()) {
      // A formula can give the empty string.
      if (!has_formula_ || (has_value_ && type_ == "str")) return;
      cells_.add_missing_result(place);
    } else if (type_.empty() || type_ == "n") {
      cells_.add_xml_number(place, value, role_);
    } else if (type_ == "s") {
      cells_.add_shared(place, context_.strings, read_index(value).value_or(UINT64_MAX));
    } else if (type_ == "e") {
      cells_.add_error(place, value);
    } else if (type_ == "b") {
      cells_.add_boolean(place, value != "0" && readers::folded_name(value) != "false");
    } else if (type_ == "d") {
      cells_.add_iso_time(place, value, role_);
    } else {
      cells_.add_xml_text(place, value);
    }
    if (!formula_.empty() && aggregates_own_column(formula_, place)) cells_.mark_as_total();
  }

  CellContext& context_;
  SheetCells& cells_;
  std::uint32_t row_ = 0;       // the last one that has ended
  std::uint64_t next_row_ = 0;  // 0 if the open row has no number
  std::uint32_t column_ = 0;    // of the latest cell
  std::string type_;
  NumberRole role_ = NumberRole::kNumber;
  RichText text_;
  std::string formula_;
  bool is_in_data_ = false;
  bool is_in_cell_ = false;
  bool is_in_formula_ = false;
  bool has_formula_ = false;
  bool has_value_ = false;
};

}  // namespace

std::optional<std::uint64_t> read_index(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

void read_sheet(ZipArchive& archive, const ZipArchive::Member& part, CellContext& context, SheetCells& cells) {
  SheetReader reader(context, cells);
  read_xml_part(archive, part, reader);
}

}  // namespace sluice::containers
