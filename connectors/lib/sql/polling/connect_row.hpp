// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/cdc/cell.hpp"
#include "connectors/lib/debezium/field.hpp"

namespace sluice::sql {

// Encodes rows as JsonConverter writes the records of Kafka Connect's JDBC source.
class ConnectRow {
 public:
  // `table` is empty for a query. An absent column is left out. A column's type must be one that Connect defines without Debezium.
  ConnectRow(std::string table, const std::vector<std::optional<debezium::Column>>& columns, std::string error_code);

  // Throws FatalError for a value that its Connect type cannot hold.
  [[nodiscard]] std::string encode(const cdc::Tuple& row) const;

 private:
  std::string table_;
  std::string error_code_;
  std::vector<std::optional<debezium::Field>> fields_;
  std::vector<std::string> quoted_names_;
  std::string schema_;
};

}  // namespace sluice::sql
