// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/csv_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include <sluice/change/fingerprint.hpp>
#include <sluice/change/table.hpp>

namespace sluice::readers {
namespace {

constexpr std::size_t kStoredCsvColumnsMax = 16'384;
constexpr std::uint64_t kCsvDeliveredBit = 1U << 16U;
constexpr std::uint64_t kCsvNameMask = ~((kCsvDeliveredBit << 1U) - 1);

// A database prints such a value in its own way: TRUE as 1, 19.9 as 19.90, and a time in another zone.
bool loses_spelling(TypeKind kind) {
  return kind == TypeKind::kBool || kind == TypeKind::kDecimal || kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz;
}

}  // namespace

std::string folded_name(std::string name) {
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return name;
}

CsvColumns::CsvColumns(std::span<const std::uint64_t> stored) {
  for (const std::uint64_t number : stored)
    entries_[number & kCsvNameMask] = {CsvColumn::unpack(static_cast<std::uint16_t>(number)), (number & kCsvDeliveredBit) != 0};
}

std::vector<std::uint64_t> CsvColumns::stored() const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [name, entry] : entries_) {
    if (numbers.size() == kStoredCsvColumnsMax) break;
    numbers.push_back(name | (entry.is_delivered ? kCsvDeliveredBit : 0) | entry.column.pack());
  }
  return numbers;
}

void CsvColumns::report_retyped(const Context& context, std::string_view code) {
  for (const auto& [name, type] : std::exchange(retyped_, {})) {
    context.raise_condition({.code = std::string(code),
                             .subject = name,
                             .text = fmt::format("CSV column {:?} has become text, but earlier rows were delivered as {}; a table keeps "
                                                 "that type, or has those rows in its own spelling",
                                                 name, type),
                             .hint = "Load the files again if the spelling matters, or run `sluice connector acknowledge`."});
  }
}

void CsvTable::set_header(std::span<const std::string> names) {
  entries_.clear();
  for (const std::string& name : names)
    entries_.push_back(&columns_.entries_[cdc::Fingerprint().add(folded_name(name)).value() & kCsvNameMask]);
  described_version_ = 0;
}

void CsvTable::add_row(std::span<const std::string> names, std::span<const CsvCell> cells) {
  if (is_surveying && is_at_open_end) return;
  for (std::size_t i = 0; i < cells.size(); ++i) {
    CsvColumns::Entry& entry = *entries_[i];
    if (entry.column.kind() == TypeKind::kString) continue;
    const CsvColumn before = entry.column;
    if (entry.column.add(cells[i])) {
      ++columns_.version_;
      if (entry.is_delivered && entry.column.kind() == TypeKind::kString) columns_.retyped_[names[i]] = format_type(before.type());
    }
    if (!is_surveying && !cells[i].text.empty() && loses_spelling(entry.column.kind())) entry.is_delivered = true;
  }
}

bool CsvTable::has_typed_column() const {
  return std::ranges::any_of(entries_, [](const CsvColumns::Entry* entry) {
    return entry->column.kind() != TypeKind::kUnknown && entry->column.kind() != TypeKind::kString;
  });
}

std::string_view CsvTable::description(std::span<const std::string> names) {
  if (std::exchange(described_version_, columns_.version_) != columns_.version_) {
    TableSchema table;
    for (std::size_t i = 0; i < names.size(); ++i) table.columns.push_back({.name = names[i], .type = column(i).type()});
    description_ = format_table_schema(table);
  }
  return description_;
}

}  // namespace sluice::readers
