// SPDX-License-Identifier: Apache-2.0
// The output format `table_row`, which makes a Connect record a row for a SQL sink, as the JDBC sink connectors do.
#pragma once

#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {

inline constexpr std::string_view kTableRowFormat = "table_row";

// The result replaces a message's key and value with the bytes of JSON objects, and its headers with the description of the table.
[[nodiscard]] std::function<void(Message&)> read_table_row_format(Settings& settings);

}  // namespace sluice::smt
