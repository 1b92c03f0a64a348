// SPDX-License-Identifier: Apache-2.0
#include "change_model.hpp"

#include <algorithm>
#include <charconv>

#include <sluice/blocks/mixed.hpp>
#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/numbers.hpp>

namespace sluice::mirror {
namespace {

// Column N is kProbeBase + N. All these numbers start with kProbePrefix.
constexpr std::int64_t kProbeBase = 7'182'818'284'590'400'000;
constexpr std::string_view kProbePrefix = "71828182845904";

std::optional<std::size_t> probed_column(std::optional<std::int64_t> value, std::size_t columns) {
  if (!value || *value < kProbeBase || std::cmp_greater_equal(*value - kProbeBase, columns)) return std::nullopt;
  return static_cast<std::size_t>(*value - kProbeBase);
}

std::size_t probes_in_text(std::string_view text) {
  std::size_t count = 0;
  for (std::size_t at = text.find(kProbePrefix); at != std::string_view::npos; at = text.find(kProbePrefix, at + 1)) ++count;
  return count;
}

// Whether the probe has its numbers only where the pattern has cells, and all of them are among `values`.
bool has_cells_only_as(const blocks::Pattern& pattern, std::string_view probe, const std::vector<JsonValue>& values, std::size_t columns) {
  using blocks::Piece;
  const auto cells = std::ranges::count(pattern, Piece::Kind::kCell, &Piece::kind);
  return cells + std::ranges::count(pattern, Piece::Kind::kLiteral, &Piece::kind) == std::ssize(pattern) &&
         std::cmp_equal(probes_in_text(probe), cells) &&
         std::ranges::count_if(values, [&](JsonValue value) { return probed_column(value.as_int64(), columns).has_value(); }) == cells;
}

bool has_only_value_cells(const blocks::Template& shape, std::string_view key, std::string_view payload) {
  JsonDocument document;
  const JsonValue event = document.parse(payload);
  std::vector<JsonValue> values{event["ts_ms"]};
  for (const std::string_view name : {"txId", "ts_ms", "lsn", "commit_lsn", "index"}) values.push_back(event["source"][name]);
  for (const JsonValue value : event["before"]) values.push_back(value);
  for (const JsonValue value : event["after"]) values.push_back(value);
  if (!has_cells_only_as(shape.payload, payload, values, shape.columns.size())) return false;
  if (!shape.key) return true;
  values.clear();
  for (const JsonValue value : document.parse(key)) values.push_back(value);
  return has_cells_only_as(*shape.key, key, values, shape.columns.size());
}

// kMissing if the JSON parser has to decide.
JsonKind scalar_kind(const blocks::Cell& cell) {
  constexpr std::size_t kUsualNumberBytesMax = 32;
  const std::string_view text = cell.text;
  if (cell.kind == blocks::CellKind::kNull) return JsonKind::kNull;
  if (cell.kind == blocks::CellKind::kQuoted) return is_utf8(text) ? JsonKind::kString : JsonKind::kMissing;
  if (text.empty() || text.size() > kUsualNumberBytesMax) return JsonKind::kMissing;
  if (text.front() != '0' && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; })) return JsonKind::kNumber;
  if (text == "true" || text == "false") return JsonKind::kBool;
  return values::split_number(text, values::NumberSyntax::kJson) ? JsonKind::kNumber : JsonKind::kMissing;
}

bool read_position_cell(const blocks::Cell& cell, std::int64_t& value) {
  const char* const end = cell.text.data() + cell.text.size();
  const auto parsed = std::from_chars(cell.text.data(), end, value);
  return cell.kind == blocks::CellKind::kBare && parsed.ec == std::errc() && parsed.ptr == end;
}

}  // namespace

bool ChangeModel::learn(const blocks::Template& shape, sluice_record record) {
  // Any other header can change how the decoder reads the event.
  const auto is_usual = [](const blocks::HeaderPattern& header) {
    return header.name == cdc::kTableHeader || header.name == cdc::kColumnsHeader || header.name == cdc::kGenerationHeader ||
           header.name == cdc::kRepeatHeader;
  };
  if (!shape.has_constant_headers() || !std::ranges::all_of(shape.headers, is_usual)) return false;
  if (header_or_empty(Record(record), cdc::kColumnsHeader).empty()) return false;
  const std::size_t columns = shape.columns.size();
  std::vector<std::string> numbers(columns);
  std::vector<blocks::Cell> cells(columns);
  for (std::size_t i = 0; i < columns; ++i) {
    numbers[i] = std::to_string(kProbeBase + static_cast<std::int64_t>(i));
    cells[i] = {blocks::CellKind::kBare, numbers[i]};
  }
  std::string key;
  std::string payload;
  if (shape.key) blocks::append_pattern(*shape.key, shape, cells, 0, key);
  blocks::append_pattern(shape.payload, shape, cells, 0, payload);
  record.key = abi_bytes(key);
  record.payload = abi_bytes(payload);
  try {
    AppliedChanges none;
    const RowChange* const change = has_only_value_cells(shape, key, payload) ? decoder_.decode(Record(record), none) : nullptr;
    if (change == nullptr || !change->position) return false;
    model_ = *change;
  } catch (const RecordError&) {
    return false;
  }
  commit_column_ = probed_column(model_.position->commit, columns).value_or(columns);
  index_column_ = probed_column(model_.position->index, columns).value_or(columns);
  kinds_.resize(columns);
  return commit_column_ < columns && index_column_ < columns && bind_to_cells(model_.values, columns) &&
         bind_to_cells(model_.match, columns);
}

bool ChangeModel::bind_to_cells(std::vector<Field>& fields, std::size_t columns) {
  for (Field& field : fields) {
    const auto column = probed_column(field.value.as_int64(), columns);
    if (!column) return false;
    field.value = *JsonValue::Iterator(&values_, columns_.size());
    columns_.push_back(*column);
    values_.nodes.push_back({.key = field.name, .text = {}, .next = static_cast<std::uint32_t>(columns_.size()), .kind = JsonKind::kNull});
  }
  return true;
}

RowChange* ChangeModel::read(std::span<const blocks::Cell> cells, std::uint64_t offset) {
  for (std::size_t i = 0; i < cells.size(); ++i) {
    kinds_[i] = scalar_kind(cells[i]);
    if (kinds_[i] == JsonKind::kMissing) return nullptr;
  }
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    values_.nodes[i].kind = kinds_[columns_[i]];
    values_.nodes[i].text = cells[columns_[i]].text;
  }
  change_ = model_;
  change_.offset = offset;
  ChangePosition& position = *change_.position;
  const bool has_position =
      read_position_cell(cells[commit_column_], position.commit) && read_position_cell(cells[index_column_], position.index);
  return has_position ? &change_ : nullptr;
}

}  // namespace sluice::mirror
