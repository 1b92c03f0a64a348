// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>

#include "column_type.hpp"
#include "type_map.hpp"

namespace sluice::clickhouse_sink {

struct Column {
  std::string type;
  ColumnType parsed;
  Type stored{};
  std::string comment{};
  std::string default_expression{};
  bool is_computed = false;     // an INSERT stores no value in it
  bool has_usual_type = false;  // its type holds every value of `stored`

  // True for a scalar column that would store its type's default in place of a missing value.
  [[nodiscard]] bool needs_value() const { return !is_nested(stored) && !is_nullable(type) && !is_computed && default_expression.empty(); }
};

struct Table {
  std::string name{};   // of the table that stores the rows
  std::string shown{};  // the name that queries use
  std::map<std::string, Column, std::less<>> columns{};
  std::chrono::steady_clock::time_point read_at{};
  std::function<void(const Table&, const std::string& column)> on_truncated_time{};
  bool is_native = false;    // a column has the comment of a native type
  std::string conversion{};  // for Server::insert

  [[nodiscard]] bool has_row_view() const { return name != shown; }
  // Throws RecordError for a number that the server would wrap, clamp or truncate. No server setting prevents that.
  // Reports a time that is more precise than its column. Returns Loss::kNull for a null that its column cannot hold.
  [[nodiscard]] Loss check_loss(std::string_view field, JsonValue value) const;
};

}  // namespace sluice::clickhouse_sink
