// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

namespace sluice::transform {

// Empty for a payload that is no envelope.
struct RowSchema {
  std::string checksum{};         // of the row's columns
  std::string untyped_integer{};  // the first column that could be a time, in a unit that the schema does not show
};

// A codec or schema that recognizes Debezium's envelope by its schema.
class RowSchemaReader {
 public:
  virtual ~RowSchemaReader() = default;
  // Describes the payload that was decoded last, or returns null. The result lives as long as this object.
  [[nodiscard]] virtual const RowSchema* row_schema() = 0;
};

}  // namespace sluice::transform
