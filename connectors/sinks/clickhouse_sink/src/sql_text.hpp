// SPDX-License-Identifier: Apache-2.0
// Quotes text for ClickHouse, and splits the definitions that it prints.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace sluice::clickhouse_sink {

[[nodiscard]] std::string quote_identifier(std::string_view name);
[[nodiscard]] std::string quote_literal(std::string_view text);

// Removes the characters in `set` from the start of `text`, and returns them.
std::string_view take_all(std::string_view& text, std::string_view set);
// The first position of `mark` outside quotes and brackets, or npos.
[[nodiscard]] std::size_t find_outer(std::string_view text, std::string_view mark);
// Splits a list at its outer commas.
[[nodiscard]] std::vector<std::string_view> split_list(std::string_view list);
// The items between the first pair of outer parentheses.
[[nodiscard]] std::vector<std::string_view> arguments_of(std::string_view text);
// Removes the name from the definition of a column, or of an element of a tuple or enum. It is empty if there is none.
std::string take_element_name(std::string_view& element);
// The content of a clause of a table's engine, such as " TTL ". It is empty if there is none.
[[nodiscard]] std::string_view engine_clause(std::string_view engine, std::string_view keyword);

}  // namespace sluice::clickhouse_sink
