// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/packed_change.hpp"

#include <sluice/blocks/builder.hpp>
#include <sluice/blocks/mixed.hpp>
#include <sluice/change/table_info.hpp>

#include "connectors/lib/cdc/json_pattern.hpp"
#include "connectors/lib/cdc/value_form.hpp"

namespace sluice::cdc {
namespace {

constexpr std::size_t kShapesPerTableMax = 16;
constexpr std::size_t kPackedBytesMax = 8U << 10;

// Each cell is a tag, as in a row block, and its text.
using PackedTag = std::uint32_t;

// Writes an object of the row or key whose cells begin at `next`. Returns the cell after them.
std::size_t write_cells(const RowJson& format, std::size_t next, bool has_only_key, bool writes_only_key, JsonPattern& pattern) {
  pattern.json().begin_object();
  for (const ColumnDescription& column : format.columns()) {
    if (column.key || !writes_only_key) {
      pattern.json().key(column.name);
      pattern.hole(blocks::Piece::cell(next));
    }
    if (column.key || !has_only_key) ++next;
  }
  pattern.json().end_object();
  return next;
}

ChangeShape shape_of(const RowJson& format, const Change& change) {
  const RowImages& rows = change.rows;
  JsonPattern payload;
  JsonWriter& json = payload.json();
  std::size_t next = 0;
  json.begin_object().key("before");
  if (rows.before == nullptr) {
    json.null();
  } else {
    next = write_cells(format, next, rows.before_is_key, rows.before_is_key, payload);
  }
  const std::size_t after = next;
  json.key("after");
  if (rows.after == nullptr) {
    json.null();
  } else {
    next = write_cells(format, next, /*has_only_key=*/false, /*writes_only_key=*/false, payload);
    if (const std::string unchanged = format.unchanged_columns(*rows.after); !unchanged.empty()) json.key("unchanged").raw(unchanged);
  }
  const auto cell_member = [&](std::string_view quoted_name) {
    json.raw_key(quoted_name);
    payload.hole(blocks::Piece::cell(next++));
  };
  json.key("source").begin_object().raw_members(change.source);
  for (const SourceNumber& number : change.numbers) cell_member(number.quoted_name);
  cell_member(R"("commit_lsn")");
  cell_member(R"("index")");
  json.end_object().key("op").string({&change.op, 1});
  cell_member(R"("ts_ms")");
  json.end_object();
  ChangeShape shape;
  shape.patterns.payload = payload.finish();
  shape.patterns.columns.resize(next);

  constexpr std::size_t kPieceBytes = 10;
  for (const blocks::Piece& piece : shape.patterns.payload) shape.fixed_bytes += piece.text.size() + kPieceBytes;
  if (std::ranges::none_of(format.columns(), &ColumnDescription::key)) return shape;
  JsonPattern key;
  write_cells(format, rows.after == nullptr ? 0 : after, rows.after == nullptr && rows.before_is_key, /*writes_only_key=*/true, key);
  shape.patterns.key = key.finish();
  for (const blocks::Piece& piece : *shape.patterns.key) shape.fixed_bytes += piece.text.size() + kPieceBytes;
  return shape;
}

class CellPacker {
 public:
  // False if a cell was omitted or typed, or did not fit.
  [[nodiscard]] bool is_complete() const { return is_complete_; }
  [[nodiscard]] std::string bytes() const { return {buffer_.data(), size_}; }

  void row(const RowJson& format, const Tuple& cells, bool only_key) {
    for (std::size_t i = 0; i < format.columns().size(); ++i) {
      if (only_key && !format.columns()[i].key) continue;
      const Cell& cell = cells.at(i);
      if (cell.kind == Cell::Kind::kText) value(format.columns()[i].type, cell.text);
      if (cell.kind == Cell::Kind::kNull) put(blocks::CellKind::kNull, "");
      if (cell.kind == Cell::Kind::kUnchanged) put(blocks::CellKind::kQuoted, kUnavailableValue);
      if (cell.kind == Cell::Kind::kOmitted || cell.kind == Cell::Kind::kTyped) is_complete_ = false;
    }
  }
  void number(const fmt::format_int& digits) { put(blocks::CellKind::kBare, {digits.data(), digits.size()}); }

 private:
  void value(ColumnType type, std::string_view text) {
    const ValueForm form = form_of(type, text);
    if (form == ValueForm::kBoolean) text = json_boolean(text);
    if (form == ValueForm::kTimestamp) {
      timestamp_.clear();
      append_iso_timestamp(text, timestamp_);
      text = timestamp_;
    }
    put(form == ValueForm::kBoolean || form == ValueForm::kNumber ? blocks::CellKind::kBare : blocks::CellKind::kQuoted, text);
  }
  void put(blocks::CellKind kind, std::string_view text) {
    const PackedTag tag = static_cast<PackedTag>(text.size() << 2) | static_cast<PackedTag>(kind);
    is_complete_ = is_complete_ && sizeof tag + text.size() <= buffer_.size() - size_;
    if (!is_complete_) return;
    std::memcpy(buffer_.data() + size_, &tag, sizeof tag);
    size_ += sizeof tag;
    size_ += text.copy(buffer_.data() + size_, text.size());
  }

  std::size_t size_ = 0;
  bool is_complete_ = true;
  std::string timestamp_;
  std::array<char, kPackedBytesMax> buffer_;
};

}  // namespace

void unpack_cells(std::string_view packed, std::vector<blocks::Cell>& cells) {
  cells.clear();
  while (!packed.empty()) {
    PackedTag tag = 0;
    std::memcpy(&tag, packed.data(), sizeof tag);
    cells.push_back({static_cast<blocks::CellKind>(tag & 3), packed.substr(sizeof tag, tag >> 2)});
    packed.remove_prefix(sizeof tag + (tag >> 2));
  }
}

Event Event::unpack() const {
  const blocks::Template& patterns = shape->patterns;
  std::vector<blocks::Cell> cells;
  cells.reserve(patterns.columns.size());
  unpack_cells(*payload, cells);
  Event event{.destination = destination, .timestamp_us = timestamp_us};
  if (patterns.key) blocks::append_pattern(*patterns.key, patterns, cells, 0, event.key.emplace());
  event.payload.emplace().reserve(shape->fixed_bytes + payload->size());
  blocks::append_pattern(patterns.payload, patterns, cells, 0, *event.payload);
  return event;
}

std::optional<Event> ChangePacker::pack(const RowJson& format, const Change& change) {
  const RowImages& rows = change.rows;
  CellPacker cells;
  if (rows.before != nullptr) cells.row(format, *rows.before, rows.before_is_key);
  if (rows.after != nullptr) cells.row(format, *rows.after, /*only_key=*/false);
  for (const SourceNumber& number : change.numbers) cells.number(fmt::format_int(number.value));
  for (const std::int64_t number : {change.commit, change.index, change.time_us / 1000}) cells.number(fmt::format_int(number));
  if (!cells.is_complete() || format.columns().size() > blocks::kColumnsMax / 4) return std::nullopt;

  shape_id_ = {change.op, static_cast<char>(rows.before != nullptr), static_cast<char>(rows.before_is_key)};
  if (rows.after != nullptr) shape_id_ += format.unchanged_columns(*rows.after);
  auto found = shapes_.find(shape_id_);
  if (found == shapes_.end()) {
    if (shapes_.size() >= kShapesPerTableMax) return std::nullopt;
    found = shapes_.emplace(shape_id_, std::make_shared<const ChangeShape>(shape_of(format, change))).first;
  }
  return Event{.payload = cells.bytes(), .timestamp_us = change.time_us, .shape = found->second};
}

}  // namespace sluice::cdc
