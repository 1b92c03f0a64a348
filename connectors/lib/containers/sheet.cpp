// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/sheet.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "connectors/lib/containers/container_error.hpp"
#include "connectors/lib/readers/csv_types.hpp"
#include "connectors/lib/readers/plan/spellings.hpp"
#include "connectors/lib/readers/survey/problem.hpp"

namespace sluice::containers {
namespace {

constexpr std::size_t kSheetColumnsMax = 16'384;
// Excel allows 1,048,576, and other writers more.
constexpr std::uint64_t kSheetRowsMax = 100'000'000;
constexpr std::size_t kSheetRowBytesMax = 8U << 20U;
constexpr std::size_t kShownCellBytesMax = 80;

// Cells that are loaded as null although they are not empty.
struct NullCells {
  std::uint64_t count = 0;
  std::string first = {};
};

// Stores each row with its cells up to the last value, because only the last row settles the sheet's width.
class SheetReader final : public XmlHandler {
 public:
  SheetReader(CellContext& context, std::string name, Workspace& space)
      : context_(context), name_(std::move(name)), space_(space), rows_(space.directory) {}

  void open(std::string_view name, const XmlAttributes& attributes) override {
    if (is_in_cell_) {
      has_formula_ = has_formula_ || name == "f";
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
    if (is_in_cell_) return name == "c" ? end_cell() : text_.close(name);
    if (name == "sheetData") is_in_data_ = false;
    if (is_in_data_ && name == "row") end_row();
  }

  void text(std::string_view part) override {
    if (is_in_cell_) text_.text(part);
  }

  // Pads the rows to one width, and leaves out the empty columns on the left.
  std::optional<readers::SurveyInput> write(const std::string& shown) {
    if (facts_->columns.empty()) return std::nullopt;
    const std::size_t width = facts_->columns.size() - first_column_;
    space_.sheet_text.take(filled_rows_ * width + last_filled_row_);
    UnpackedFile file(space_, shown);
    // The mark overrides the setting `encoding`.
    file.append("\xEF\xBB\xBF");
    std::string chunk;
    std::string line;
    for (std::uint64_t offset = 0; offset < rows_.size(); offset += chunk.size()) {
      chunk.clear();
      rows_.read(offset, std::min<std::uint64_t>(rows_.size() - offset, 1U << 16U), chunk);
      std::string_view rest = chunk;
      for (std::size_t end = rest.find('\n'); end != std::string_view::npos; end = rest.find('\n')) {
        line += rest.substr(0, end);
        rest.remove_prefix(end + 1);
        if (!line.empty()) {
          line.erase(0, first_column_);
          line.append(width - 1 - static_cast<std::size_t>(std::ranges::count(line, '\t')), '\t');
        }
        file.append(line += '\n');
        line.clear();
      }
      line += rest;
    }
    facts_->columns.erase(facts_->columns.begin(), facts_->columns.begin() + static_cast<std::ptrdiff_t>(first_column_));
    if (errors_.count > 0)
      facts_->notes.push_back(fmt::format("Cells with an error are null ({}), such as {}.", errors_.count, errors_.first));
    if (formulas_.count > 0) {
      facts_->notes.push_back(
          fmt::format("Formulas without a stored result are null ({}), such as {}. Excel stores them when it saves the file.",
                      formulas_.count, formulas_.first));
    }
    readers::SurveyInput input = file.finish(".tsv");
    input.sheet = facts_;
    return input;
  }

 private:
  [[nodiscard]] std::uint64_t row() const { return next_row_ != 0 ? next_row_ : row_ + 1; }

  [[nodiscard]] std::string reference() const {
    std::string letters;
    for (std::size_t rest = column_; rest > 0; rest = (rest - 1) / 26) letters.insert(0, 1, static_cast<char>('A' + (rest - 1) % 26));
    return fmt::format("{}{}", letters, row());
  }

  [[noreturn]] void refuse(std::string_view cause) const {
    throw ContainerError(fmt::format("row {} of the sheet {:?} {}", row(), name_, cause), "Open the file in Excel, and save it again.");
  }

  void begin_cell(const XmlAttributes& attributes) {
    std::size_t column = 0;
    std::string_view place = attributes["r"];
    for (; !place.empty() && readers::is_ascii_letter(place.front()) && column <= kSheetColumnsMax; place.remove_prefix(1))
      column = column * 26 + (static_cast<unsigned char>(place.front()) & 0x1FU);
    column_ = column != 0 ? column : column_ + 1;
    if (column_ > kSheetColumnsMax) refuse("has more than 16,384 columns");
    if (next_row_ == 0) next_row_ = read_index(place).value_or(0);
    type_ = attributes["t"];
    const std::uint64_t style = read_index(attributes["s"]).value_or(0);
    role_ = style < context_.styles.size() ? context_.styles[style] : NumberRole::kNumber;
    text_ = {};
    is_in_cell_ = true;
    has_formula_ = has_value_ = false;
  }

  void note_null(NullCells& cells, std::string_view what) const {
    if (cells.count++ == 0)
      cells.first = fmt::format("{}{}{}", what.substr(0, kShownCellBytesMax), what.empty() ? "" : " in ", reference());
  }

  void end_cell() {
    is_in_cell_ = false;
    const std::string& value = text_.value;
    // A formula can give the empty string.
    if (value.empty() && has_formula_ && !(has_value_ && type_ == "str")) note_null(formulas_, "");
    if (value.empty()) return;
    if (type_ == "e") return note_null(errors_, value);
    if (cells_.size() < column_) cells_.resize(column_);
    std::string& cell = cells_[column_ - 1];
    if (!cell.empty()) refuse(fmt::format("has the cell {} twice", reference()));
    bool passes_for_value = false;
    bool has_fraction = false;
    if (type_ == "s") {
      const std::uint64_t index = read_index(value).value_or(UINT64_MAX);
      if (index >= context_.strings.size()) refuse(fmt::format("refers to a missing string in the cell {}", reference()));
      passes_for_value = context_.strings.append(index, cell);
    } else if (type_ == "b") {
      cell = value == "0" || readers::folded_name(value) == "false" ? "false" : "true";
    } else if (type_ == "d") {
      append_iso_time(value, role_, cell);
    } else if ((type_.empty() || type_ == "n") && append_number(value, role_, context_.counts_from_1904, cell)) {
      has_fraction = cell.find('.') != std::string::npos;
    } else {
      passes_for_value = append_text(value, cell);
    }
    if (!cell.empty()) note_cell(cell, passes_for_value, has_fraction);
  }

  void note_cell(const std::string& cell, bool passes_for_value, bool has_fraction) {
    row_bytes_ += cell.size();
    if (row_bytes_ > kSheetRowBytesMax) refuse("has more than the limit of 8 MiB of text");
    extent_ = std::max(extent_, column_);
    first_column_ = std::min(first_column_, column_ - 1);
    if (facts_->columns.size() < column_) facts_->columns.resize(column_);
    readers::SheetFacts::Column& facts = facts_->columns[column_ - 1];
    facts.has_fraction = facts.has_fraction || has_fraction;
    if (!passes_for_value) return;
    facts.text_row = row();
    facts.text.assign(cell, 0, kShownCellBytesMax);
  }

  void end_row() {
    if (row() > kSheetRowsMax) refuse("is beyond the last possible row");
    if (extent_ > 0) {
      if (row() <= last_filled_row_) refuse("is out of order");
      for (; last_filled_row_ + 1 < row(); ++last_filled_row_) rows_.append("\n");
      space_.sheet_text.take(row_bytes_ + extent_);
      for (std::size_t i = 0; i < extent_; ++i) {
        rows_.append(cells_[i] += i + 1 < extent_ ? '\t' : '\n');
        cells_[i].clear();
        if (cells_[i].capacity() > kShownCellBytesMax * 16) cells_[i].shrink_to_fit();
      }
      ++last_filled_row_;
      ++filled_rows_;
    }
    row_ = row();
    next_row_ = extent_ = row_bytes_ = 0;
  }

  CellContext& context_;
  std::string name_;
  Workspace& space_;
  ScratchFile rows_;
  std::shared_ptr<readers::SheetFacts> facts_ = std::make_shared<readers::SheetFacts>();
  NullCells errors_;
  NullCells formulas_;
  std::size_t first_column_ = kSheetColumnsMax;  // with a value, from 0
  std::uint64_t filled_rows_ = 0;
  std::uint64_t last_filled_row_ = 0;
  std::uint64_t row_ = 0;       // the last one that has ended
  std::uint64_t next_row_ = 0;  // 0 if the open row has no number
  std::vector<std::string> cells_;
  std::size_t extent_ = 0;
  std::size_t row_bytes_ = 0;
  std::size_t column_ = 0;  // of the latest cell, from 1
  std::string type_;
  NumberRole role_ = NumberRole::kNumber;
  RichText text_;
  bool is_in_data_ = false;
  bool is_in_cell_ = false;
  bool has_formula_ = false;
  bool has_value_ = false;
};

}  // namespace

std::optional<std::uint64_t> read_index(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

std::optional<readers::SurveyInput> unpack_sheet(ZipArchive& archive, const ZipArchive::Member& part, CellContext& context,
                                                 const std::string& shown, Workspace& space) {
  SheetReader reader(context, readers::without_directory(shown), space);
  read_xml_part(archive, part, reader);
  return reader.write(shown);
}

}  // namespace sluice::containers
