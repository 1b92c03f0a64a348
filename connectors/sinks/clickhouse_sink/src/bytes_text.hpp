// SPDX-License-Identifier: Apache-2.0
// JSON cannot carry bytes, so they travel as \x and hexadecimal digits, which the server converts.
//
// A DEFAULT expression therefore sees that text. A column that is computed from a binary one must be MATERIALIZED.
#pragma once

#include <string>

#include "table.hpp"

namespace sluice::clickhouse_sink {

// Expressions that convert the bytes in a column to that text, and back. They are the quoted name for any other column.
[[nodiscard]] std::string bytes_to_text(const Table& table, const std::string& column);
[[nodiscard]] std::string text_to_bytes(const Table& table, const std::string& column);
// The value of Table::conversion. It is empty if no column has bytes.
[[nodiscard]] std::string insert_conversion(const Table& table);

}  // namespace sluice::clickhouse_sink
