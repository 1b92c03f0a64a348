// SPDX-License-Identifier: Apache-2.0
#include <sluice/blocks/expander.hpp>

#include <algorithm>
#include <charconv>

#include <sluice/blocks/typed.hpp>

#include "../pure/json_plain.hpp"
#include "format.hpp"

namespace sluice::blocks {
namespace {

char* write_text(std::string_view text, char* to) {
  std::memcpy(to, text.data(), text.size());
  return to + text.size();
}

}  // namespace

Expander::Expander(const Block& block, std::uint32_t first_row)
    : cursors_(block.stored_cursors(first_row)),
      cells_(cursors_.size()),
      printed_(cursors_.size()),
      row_(first_row),
      has_key_(block.shape().key.has_value()) {
  compile(block.shape().key.value_or(Pattern()), block);
  compile(block.shape().payload, block);
  for (const HeaderPattern& header : block.shape().headers) compile(header.value, block);
}

void Expander::compile(const Pattern& pattern, const Block& block) {
  Output& output = outputs_.emplace_back();
  std::string literal;
  std::uint64_t size_max = 0;
  for_each_part(pattern, block.shape(), [&](Piece::Kind kind, std::uint64_t number, std::string_view text, std::uint8_t step = 1) {
    literal += text;
    size_max += text.size();
    if (kind == Piece::Kind::kLiteral) return;
    size_max +=
        kind == Piece::Kind::kCell ? block.stored_columns()[number].longest_cell * kEscapedByteMax + kNullText.size() : kCounterDigitsMax;
    output.steps.push_back({literal, kind, number, step});
    literal.clear();
  });
  if (output.steps.empty()) {
    output.size = literal.size();
    output.text = std::move(literal);
    return;
  }
  if (!literal.empty()) output.steps.push_back({std::move(literal)});
  output.text.resize(std::min(size_max, block.row_bytes_bound()));
}

char* Expander::write_cell(const Cell& cell, char* to) {
  if (cell.kind == CellKind::kNull) return write_text(kNullText, to);
  if (cell.kind == CellKind::kBare) return write_text(cell.text, to);
  if (detail::skip_plain_json(cell.text, 0) == cell.text.size()) return write_text("\"", write_text(cell.text, write_text("\"", to)));
  escaped_.clear();
  append_json_string(cell.text, escaped_);
  return write_text(escaped_, to);
}

void Expander::next() {
  for (std::size_t i = 0; i < cells_.size(); ++i) {
    cells_[i] = cursors_[i].next();
    if (cells_[i].kind == CellKind::kTyped) cells_[i] = text_cell(cursors_[i].encoding(), cells_[i].text, printed_[i]);
  }
  for (Output& output : outputs_) {
    if (output.steps.empty()) continue;
    char* to = output.text.data();
    for (const Step& step : output.steps) {
      to = write_text(step.literal, to);
      if (step.kind == Piece::Kind::kCell) to = write_cell(cells_[step.number], to);
      if (step.kind == Piece::Kind::kCounter) to = std::to_chars(to, to + kCounterDigitsMax, step.number + step.increment * row_).ptr;
    }
    output.size = static_cast<std::size_t>(to - output.text.data());
  }
  ++row_;
}

}  // namespace sluice::blocks
