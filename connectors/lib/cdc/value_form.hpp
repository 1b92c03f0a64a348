// SPDX-License-Identifier: Apache-2.0
// How a value in PostgreSQL's text format is written in JSON. Records and row blocks share these rules.
#pragma once

#include <string>
#include <string_view>

#include <sluice/blocks/typed.hpp>
#include <sluice/change_event.hpp>

#include "connectors/lib/cdc/cell.hpp"

namespace sluice::cdc {

enum class ValueForm : std::uint8_t { kBoolean, kNumber, kTimestamp, kString };

inline constexpr std::size_t kIsoDateLength = 10;

// The value in the database's text format, also if the cell is typed. The result may point into `buffer`.
[[nodiscard]] inline std::string_view database_text(const Cell& cell, std::string& buffer) {
  return cell.kind == Cell::Kind::kTyped ? blocks::postgres_text(cell.encoding, cell.text, buffer) : cell.text;
}

[[nodiscard]] inline ValueForm form_of(ColumnType type, std::string_view text) {
  if (type == ColumnType::kBool) return ValueForm::kBoolean;
  const bool is_number = type == ColumnType::kInteger || type == ColumnType::kFloat;
  if (!is_number && type != ColumnType::kTimestamp && type != ColumnType::kTimestampTz) return ValueForm::kString;
  // NaN, infinity and dates BC do not end with a digit.
  if (text.empty() || text.back() < '0' || text.back() > '9') return ValueForm::kString;
  if (is_number) return ValueForm::kNumber;
  return text.find(' ') == kIsoDateLength ? ValueForm::kTimestamp : ValueForm::kString;
}

[[nodiscard]] inline std::string_view json_boolean(std::string_view text) {
  return text == "t" ? std::string_view("true") : std::string_view("false");
}

// Appends a value of the form kTimestamp in ISO 8601, without quotes.
inline void append_iso_timestamp(std::string_view text, std::string& out) {
  const bool is_utc = text.ends_with("+00");
  const std::size_t start = out.size();
  out.append(text.data(), text.size() - (is_utc ? 2 : 0));
  out[start + kIsoDateLength] = 'T';
  if (is_utc) out.back() = 'Z';
}

}  // namespace sluice::cdc
