// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/lookup/lookup_table.hpp"

#include <fmt/format.h>

#include <set>
#include <sluice/csv_parser.hpp>
#include <sluice/line_decoder.hpp>
#include <sluice/utf8.hpp>

#include "runtime/base/text.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {

class LookupTable::Reader {
 public:
  explicit Reader(const Layout& layout) : layout_(layout) {}

  Result<void> add_line(std::string_view line) {
    ++line_;
    if (!open_) row_line_ = line_;
    if (!is_utf8(line)) return invalid("is not UTF-8; set `encoding`, for example to \"windows-1252\"");
    if (!parser_) return find_header(line);
    if (!open_ && trim_blanks(line).empty()) return {};
    const CsvParser::Row row = parser_->parse(line);
    open_ = row == CsvParser::Row::kOpenQuote;
    if (row == CsvParser::Row::kMalformed) return invalid("has a misplaced quote or too many fields");
    return open_ ? Result<void>() : add_row(parser_->fields());
  }

  Result<LookupTable> finish() {
    if (open_) return invalid("has a quote that is never closed");
    if (!parser_) return no_header();
    return std::move(table_);
  }

 private:
  static constexpr std::size_t kHeaderLinesMax = 20;

  Result<void> find_header(std::string_view line) {
    if (line_ > kHeaderLinesMax) return no_header();
    char found = '\0';
    for (const char delimiter : layout_.delimiters) {
      CsvParser parser(delimiter, /*trim_spaces=*/true);
      if (parser.parse(line) != CsvParser::Row::kComplete || std::ranges::count_if(parser.fields(), is_filled) < 2 ||
          std::ranges::count(parser.fields(), layout_.key_column, trim_blanks) == 0) {
        continue;
      }
      if (found != '\0') return invalid(fmt::format("can be split at {:?} or at {:?}; set `delimiter`", found, delimiter));
      found = delimiter;
      header_.clear();
      for (const std::string& name : parser.fields()) header_.emplace_back(trim_blanks(name));
    }
    if (found == '\0') return {};
    // A header typed as "a, b, c" shows that the spaces belong to the delimiter.
    parser_.emplace(found, line.contains(std::string{found, ' '}));
    while (header_.back().empty()) header_.pop_back();
    return choose_columns();
  }

  Result<void> choose_columns() {
    key_index_ = index_of(layout_.key_column);
    std::set<std::string_view> names;
    for (std::size_t i = 0; i < header_.size(); ++i) {
      if (header_[i].empty()) continue;
      if (!names.insert(header_[i]).second) return invalid(fmt::format("has the column \"{}\" twice", clean_text(header_[i], 60)));
      if (layout_.columns.empty() && i != key_index_) kept_.push_back(i);
    }
    for (const std::string_view name : layout_.columns) {
      if (!names.contains(name)) return invalid(fmt::format("is the header, and has no column \"{}\"", name));
      if (std::ranges::count(kept_, index_of(name)) == 0) kept_.push_back(index_of(name));
    }
    for (const std::size_t index : kept_) table_.columns_.push_back(table_.text_.copy(header_[index]));
    return {};
  }

  Result<void> add_row(const std::vector<std::string>& cells) {
    if (std::ranges::none_of(cells, is_filled)) return {};
    if (cells.size() < header_.size() || std::ranges::any_of(std::span(cells).subspan(header_.size()), is_filled))
      return invalid(fmt::format("has {} fields, but the header has {}", cells.size(), header_.size()));
    // Concatenated files repeat their header.
    if (std::ranges::equal(std::span(cells).first(header_.size()), header_, {}, trim_blanks)) return {};
    const std::string_view key = trim_blanks(cells[key_index_]);
    // A null or empty field matches no row.
    if (key.empty()) return {};
    const auto known = table_.rows_.find(key);
    if (known != table_.rows_.end() && layout_.duplicates != Duplicates::kLast) {
      const auto cell_at = [&](std::size_t index) { return std::string_view(cells[index]); };
      if (layout_.duplicates == Duplicates::kFirst || std::ranges::equal(table_.find(key), kept_, {}, {}, cell_at)) return {};
      return invalid(fmt::format(R"(repeats the key "{}" with other values; set `duplicates` to "first" or "last")", clean_text(key, 60)));
    }
    table_.rows_[known != table_.rows_.end() ? known->first : table_.text_.copy(key)] = table_.cells_.size();
    for (const std::size_t index : kept_) table_.cells_.push_back(table_.text_.copy(cells[index]));
    return {};
  }

  static bool is_filled(const std::string& cell) { return !trim_blanks(cell).empty(); }
  [[nodiscard]] std::size_t index_of(std::string_view name) const {
    return static_cast<std::size_t>(std::ranges::find(header_, name) - header_.begin());
  }
  [[nodiscard]] std::unexpected<Error> invalid(std::string_view problem) const {
    return fail(Errc::kDecode, fmt::format("line {} {}", row_line_, problem));
  }
  [[nodiscard]] std::unexpected<Error> no_header() const {
    return fail(Errc::kDecode, fmt::format("none of the first {} lines is a header with the column \"{}\" and at least one more; check "
                                           "`key_column` and `delimiter`",
                                           kHeaderLinesMax, layout_.key_column));
  }

  const Layout& layout_;
  LookupTable table_;
  std::optional<CsvParser> parser_;  // once the header is known
  std::vector<std::string> header_;
  std::vector<std::size_t> kept_;  // the index in the header of each column of the table
  std::size_t key_index_ = 0;
  std::size_t line_ = 0;
  std::size_t row_line_ = 0;  // where the current row starts
  bool open_ = false;         // the row continues on the next line
};

Result<LookupTable> LookupTable::read(std::string_view bytes, const Layout& layout) {
  Reader reader(layout);
  try {
    LineDecoder decoder({.encoding = std::string(layout.encoding)});
    decoder.feed(bytes);
    decoder.finish();
    while (const auto line = decoder.next()) SLUICE_CHECK(reader.add_line(line->text));
  } catch (const TextError& error) {
    return fail(Errc::kDecode, error.what());
  }
  return reader.finish();
}

std::span<const std::string_view> LookupTable::find(std::string_view key) const {
  const auto found = rows_.find(key);
  return found == rows_.end() ? std::span<const std::string_view>() : std::span(cells_).subspan(found->second, columns_.size());
}

}  // namespace sluice::transform
