// SPDX-License-Identifier: Apache-2.0
#include "row_block.hpp"

#include <sluice/outcome.hpp>

namespace sluice::postgres {
namespace {

[[noreturn]] void throw_malformed_row() {
  throw ConnectorError("postgres.snapshot", "the server sent a malformed COPY row");
}

}  // namespace

void RowBlock::add(const cdc::Tuple& row) {
  for (const cdc::Cell& cell : row) {
    if (cell.kind == cdc::Cell::Kind::kText) text_ += cell.text;
    cells_.push_back({.end = text_.size(), .kind = cell.kind});
  }
  ++rows_;
}

void RowBlock::add_copy_row(std::string_view line, std::size_t width) {
  if (!line.ends_with('\n') || (width == 0 && line.size() > 1)) throw_malformed_row();
  line.remove_suffix(1);
  for (std::size_t left = width; left > 0; --left) {
    const std::size_t tab = line.find('\t');
    if ((tab == std::string_view::npos) != (left == 1)) throw_malformed_row();
    add_value(line.substr(0, tab));
    if (left > 1) line.remove_prefix(tab + 1);
  }
  ++rows_;
}

// COPY TO writes no octal or hexadecimal escapes.
void RowBlock::add_value(std::string_view escaped) {
  constexpr std::string_view kEscapes = "\\bfnrtv";
  constexpr std::string_view kMeanings = "\\\b\f\n\r\t\v";
  if (escaped == "\\N") return cells_.push_back({.end = text_.size(), .kind = cdc::Cell::Kind::kNull});
  for (std::size_t at = escaped.find('\\'); at != std::string_view::npos; at = escaped.find('\\')) {
    const std::size_t index = at + 1 < escaped.size() ? kEscapes.find(escaped[at + 1]) : std::string_view::npos;
    if (index == std::string_view::npos) throw_malformed_row();
    text_.append(escaped.substr(0, at)).push_back(kMeanings[index]);
    escaped.remove_prefix(at + 2);
  }
  text_ += escaped;
  cells_.push_back({.end = text_.size(), .kind = cdc::Cell::Kind::kText});
}

void RowBlock::read(std::size_t index, cdc::Tuple& row) const {
  const std::size_t width = cells_.size() / rows_;
  row.resize(width);
  std::size_t at = index * width;
  std::size_t start = at == 0 ? 0 : cells_[at - 1].end;
  for (cdc::Cell& cell : row) {
    const Stored& stored = cells_[at++];
    cell.kind = stored.kind;
    cell.text = {text_.data() + start, stored.end - start};
    start = stored.end;
  }
}

}  // namespace sluice::postgres
