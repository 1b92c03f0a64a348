// SPDX-License-Identifier: Apache-2.0
// Helpers for the JSON of the change sources. A database's names and values need not be UTF-8, so nothing here checks them.
#pragma once

#include <string>
#include <string_view>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

namespace sluice::cdc {

// Returns the JSON that `write` gives to its JsonWriter.
template <typename Write>
[[nodiscard]] std::string json_text(const Write& write) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  write(json);
  return out;
}

// Writes an array of integers.
template <typename Range>
void write_numbers(const Range& numbers, JsonWriter& json) {
  json.begin_array();
  for (const auto number : numbers) json.number(number);
  json.end_array();
}

template <typename Integer>
void append_number(Integer value, std::string& out) {
  const fmt::format_int digits(value);
  out.append(digits.data(), digits.size());
}

// Writes a member for each row. Unlike JsonWriter::number, it makes no temporary string.
template <typename Integer>
void write_number(std::string_view quoted_name, Integer value, JsonWriter& json) {
  append_number(value, json.raw_key(quoted_name).next_value());
}

}  // namespace sluice::cdc
