// SPDX-License-Identifier: Apache-2.0
// The output format `nested_row`, which makes a Connect record a JSON row, as the sink connectors for Iceberg and ClickHouse read it.
//
// It takes a struct or a map. Its `dialect` is iceberg (the default), which writes bytes as base64, or clickhouse, which reads them as
// UTF-8. With clickhouse, a value that is a string passes unchanged.
#pragma once

#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {

inline constexpr std::string_view kNestedRowFormat = "nested_row";

// The result replaces a message's value with the bytes of a JSON object, and removes its key and headers. It drops a tombstone.
[[nodiscard]] std::function<void(Message&)> read_nested_row_format(Settings& settings);

}  // namespace sluice::smt
