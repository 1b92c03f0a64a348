// SPDX-License-Identifier: Apache-2.0
#include "row_block.hpp"

#include <algorithm>

#include <sluice/outcome.hpp>

namespace sluice::postgres {
namespace {

[[noreturn]] void throw_malformed_row() {
  throw ConnectorError("postgres.snapshot", "the server sent a malformed COPY row");
}

// COPY TO writes no octal or hexadecimal escapes.
char unescaped(char letter) {
  constexpr std::string_view kEscapes = "\\bfnrtv";
  constexpr std::string_view kMeanings = "\\\b\f\n\r\t\v";
  const std::size_t index = kEscapes.find(letter);
  if (index == std::string_view::npos) throw_malformed_row();
  return kMeanings[index];
}

bool holds_bytes(cdc::Cell::Kind kind) {
  return kind == cdc::Cell::Kind::kText || kind == cdc::Cell::Kind::kTyped;
}

}  // namespace

void RowBlock::add(const cdc::Tuple& row) {
  std::size_t end = text_.size();
  std::size_t bytes = row.size();
  for (const cdc::Cell& cell : row) bytes += holds_bytes(cell.kind) ? cell.text.size() : 0;
  text_.resize(end + bytes);
  for (const cdc::Cell& cell : row) {
    if (holds_bytes(cell.kind)) end += cell.text.copy(text_.data() + end, cell.text.size());
    end_cell(end++, cell.kind, cell.encoding);
  }
  ++rows_;
}

void RowBlock::add_copy_row(std::string_view line, std::size_t width) {
  if (!line.ends_with('\n') || (width == 0 && line.size() > 1)) throw_malformed_row();
  std::size_t start = 0;
  std::size_t copied = 0;
  std::size_t escape = line.find('\\');
  for (std::size_t left = width; left > 0; --left) {
    const std::size_t tab = line.find('\t', start);
    if ((tab == std::string_view::npos) != (left == 1)) throw_malformed_row();
    const std::size_t end = left == 1 ? line.size() - 1 : tab;
    const bool is_null = escape == start && end == start + 2 && line[start + 1] == 'N';
    if (is_null) escape = line.find('\\', end);
    for (; escape < end; escape = line.find('\\', copied)) {
      text_.append(line.substr(copied, escape - copied)).push_back(unescaped(line[escape + 1]));
      copied = escape + 2;
    }
    end_cell(text_.size() + end - copied, is_null ? cdc::Cell::Kind::kNull : cdc::Cell::Kind::kText);
    start = end + 1;
  }
  text_ += line.substr(copied);
  ++rows_;
}

void RowBlock::reserve(std::size_t rows, std::size_t bytes_max) {
  if (cells_.empty()) return;
  rows = std::min(rows, (bytes_max * rows_ / bytes()) + 1);
  cells_.reserve(cells_.size() / rows_ * rows);
  text_.reserve(text_.size() * rows / rows_ * 9 / 8);
}

void RowBlock::read(std::size_t index, cdc::Tuple& row) const {
  const std::size_t width = cells_.size() / rows_;
  row.resize(width);
  std::size_t at = index * width;
  std::size_t start = at == 0 ? 0 : cells_[at - 1].end + 1;
  for (cdc::Cell& cell : row) {
    const Stored& stored = cells_[at++];
    cell.kind = stored.kind;
    cell.encoding = stored.encoding;
    cell.text = {text_.data() + start, holds_bytes(stored.kind) ? stored.end - start : 0};
    start = stored.end + 1;
  }
}

}  // namespace sluice::postgres
