// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace sluice::transform {

// The SQL sinks compare this header to notice that a table's columns have changed.
inline constexpr std::string_view kRowSchemaHeader = "sluice.row_schema";

// A codec or schema that recognizes Debezium's envelope by its schema.
class RowSchemaReader {
 public:
  virtual ~RowSchemaReader() = default;
  // A checksum of the row's columns in the payload that was decoded last; empty if that is no envelope. It lives as long as this object.
  [[nodiscard]] virtual std::string_view row_schema() = 0;
};

}  // namespace sluice::transform
