// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/sheet_cells.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstring>

#include <sluice/outcome.hpp>

#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

constexpr std::size_t kSheetRowBytesMax = 8U << 20U;
// A scan starts at most this far before its first row.
constexpr std::uint64_t kRowIndexBytes = 64U << 10U;
// Further scans of the same rows count against the limit, so that many overlapping ranges cannot take quadratic time.
constexpr std::uint64_t kFreeScans = 8;
constexpr std::uint8_t kPassesForValueFlag = 1;
constexpr std::uint8_t kTotalFlag = 2;

template <typename Item>
std::string_view bytes_of_items(const Item* items, std::size_t count) {
  return {reinterpret_cast<const char*>(items), count * sizeof(Item)};
}

template <typename Item>
Item item_in_bytes(std::string_view bytes, std::size_t index) {
  Item item{};
  std::memcpy(&item, bytes.data() + index * sizeof(Item), sizeof(Item));
  return item;
}

}  // namespace

SheetCells::SheetCells(std::string name, bool counts_from_1904, Workspace& space)
    : name_(std::move(name)), counts_from_1904_(counts_from_1904), space_(space), file_(space.directory) {}

void SheetCells::add_number(CellPlace place, double number, NumberRole role) {
  if (!std::isfinite(number)) return add_error(place, "#NUM!");
  end_cell(append_number(number, role, counts_from_1904_, begin_cell(place)));
}

void SheetCells::add_text(CellPlace place, std::string_view text) {
  end_cell(StoredKind::kText, append_text(text, begin_cell(place)));
}

void SheetCells::add_shared(CellPlace place, SharedStrings& strings, std::uint64_t index) {
  if (index >= strings.size()) refuse(place.row, fmt::format("refers to a missing string in the cell {}", place.text()));
  end_cell(StoredKind::kText, strings.append(index, begin_cell(place)));
}

void SheetCells::add_boolean(CellPlace place, bool value) {
  begin_cell(place) += value ? "true" : "false";
  end_cell(StoredKind::kBoolean);
}

void SheetCells::add_error(CellPlace place, std::string_view error) {
  begin_cell(place) += error;
  end_cell(StoredKind::kError);
}

void SheetCells::add_missing_result(CellPlace place) {
  begin_cell(place);
  end_cell(StoredKind::kMissingResult);
}

void SheetCells::mark_as_total() {
  if (!entries_.empty() && entries_.back().column == place_.column) entries_.back().flags |= kTotalFlag;
}

void SheetCells::add_xml_number(CellPlace place, std::string_view stored, NumberRole role) {
  const std::optional<StoredKind> kind = append_xml_number(stored, role, counts_from_1904_, begin_cell(place));
  kind ? end_cell(*kind) : add_xml_text(place, stored);
}

void SheetCells::add_xml_text(CellPlace place, std::string_view stored) {
  end_cell(StoredKind::kText, append_xml_text(stored, begin_cell(place)));
}

void SheetCells::add_iso_time(CellPlace place, std::string_view stored, NumberRole role) {
  append_iso_time(stored, role, begin_cell(place));
  end_cell(StoredKind::kMoment);
}

void SheetCells::refuse(std::uint32_t row, std::string_view cause) const {
  throw ContainerError(fmt::format("row {} of the sheet {:?} {}", row, name_, cause), "Open the file in Excel, and save it again.");
}

std::string& SheetCells::begin_cell(CellPlace place) {
  if (place.row == 0 || place.row > kSheetRowsMax) refuse(place.row, "is beyond the last possible row");
  if (place.column == 0 || place.column > kSheetColumnsMax) refuse(place.row, "has more than 16,384 columns");
  // More entries than columns include a duplicate, which end_row() refuses.
  if (place.row != place_.row || entries_.size() > kSheetColumnsMax) end_row();
  place_ = place;
  cell_offset_ = text_.size();
  return text_;
}

void SheetCells::end_cell(StoredKind kind, bool passes_for_value) {
  if (text_.size() == cell_offset_ && kind < StoredKind::kError) return;
  if (text_.size() > kSheetRowBytesMax) refuse(place_.row, "has more than the limit of 8 MiB of text");
  if (kind < StoredKind::kError) ++values_;
  entries_.push_back({static_cast<std::uint32_t>(cell_offset_), static_cast<std::uint32_t>(text_.size() - cell_offset_),
                      static_cast<std::uint16_t>(place_.column), kind, passes_for_value ? kPassesForValueFlag : std::uint8_t{0}});
}

void SheetCells::end_row() {
  if (entries_.empty()) return;
  if (place_.row <= stored_row_) refuse(place_.row, "is out of order");
  if (!std::ranges::is_sorted(entries_, {}, &Entry::column)) std::ranges::sort(entries_, {}, &Entry::column);
  if (const auto twice = std::ranges::adjacent_find(entries_, {}, &Entry::column); twice != entries_.end())
    refuse(place_.row, fmt::format("has the cell {} twice", CellPlace{place_.row, twice->column}.text()));
  space_.sheet_text.take(text_.size() + entries_.size());
  if (index_.empty() || file_.size() >= index_.back().offset + kRowIndexBytes) index_.push_back({place_.row, file_.size()});
  const RowHead head{place_.row, static_cast<std::uint32_t>(entries_.size()), static_cast<std::uint32_t>(text_.size())};
  file_.append(bytes_of_items(&head, 1));
  file_.append(bytes_of_items(entries_.data(), entries_.size()));
  file_.append(text_);
  stored_row_ = place_.row;
  entries_.clear();
  text_.clear();
}

void SheetCells::finish() {
  end_row();
}

void SheetCells::scan(const CellRange& range, const std::function<void(std::uint32_t row, std::span<const StoredCell> cells)>& visit) {
  const auto after = std::ranges::upper_bound(index_, range.first.row, {}, &RowOffset::row);
  std::string bytes;
  std::vector<StoredCell> cells;
  for (std::uint64_t offset = after == index_.begin() ? 0 : std::prev(after)->offset; offset < file_.size();) {
    if (space_.stop.stop_requested()) throw CancelledError();
    bytes.clear();
    file_.read(offset, sizeof(RowHead), bytes);
    const auto head = item_in_bytes<RowHead>(bytes, 0);
    const std::size_t entry_bytes = head.entries * sizeof(Entry);
    const std::uint64_t body = offset + sizeof(RowHead);
    offset = body + entry_bytes + head.text_bytes;
    if (head.row > range.last.row) return;
    if (head.row < range.first.row) continue;
    bytes.clear();
    file_.read(body, entry_bytes + head.text_bytes, bytes);
    cells.clear();
    for (std::size_t i = 0; i < head.entries; ++i) {
      const auto entry = item_in_bytes<Entry>(bytes, i);
      if (!range.has_column(entry.column)) continue;
      cells.push_back({entry.column, entry.kind, (entry.flags & kPassesForValueFlag) != 0, (entry.flags & kTotalFlag) != 0,
                       std::string_view(bytes.data() + entry_bytes + entry.offset, entry.size)});
    }
    scanned_bytes_ += entry_bytes + head.text_bytes;
    if (scanned_bytes_ > kFreeScans * file_.size()) space_.sheet_text.take(head.entries + head.text_bytes);
    if (!cells.empty()) visit(head.row, cells);
  }
}

}  // namespace sluice::containers
