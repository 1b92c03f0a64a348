// SPDX-License-Identifier: Apache-2.0
// Reads the arguments of the comparison actions. Each function throws RecordError for a value that is not valid.
#pragma once

#include <charconv>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>

#include <sluice/compare/table.hpp>

namespace sluice::compare {

[[noreturn]] void reject_request(std::string reason);

[[nodiscard]] std::string text_argument(JsonValue value, std::string_view name);
// An array of strings. A missing value is empty.
[[nodiscard]] std::vector<std::string> texts_argument(JsonValue value, std::string_view name);
[[nodiscard]] std::vector<Column> columns_argument(JsonValue value);

template <typename Integer>
[[nodiscard]] Integer integer_argument(std::string_view text, std::string_view name) {
  Integer value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) reject_request("`" + std::string(name) + "` is not a valid integer");
  return value;
}

[[nodiscard]] std::vector<std::string> key_names(const std::vector<Column>& columns);
// Selects the request's `columns` in the table, and returns them.
[[nodiscard]] std::vector<Column> select_columns(Table& table, JsonValue arguments);

}  // namespace sluice::compare
