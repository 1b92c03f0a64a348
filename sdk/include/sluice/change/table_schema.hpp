// SPDX-License-Identifier: Apache-2.0
// Reads the description of a record's table.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>

#include <sluice/change/table.hpp>
#include <sluice/change_event.hpp>

namespace sluice {

// The type of a database column.
[[nodiscard]] Type type_of(const ColumnDescription& column);

// Finds the description of a record's table in whichever header it has. It caches them by their bytes. One thread at a time.
class TableSchemaReader {
 public:
  // Returns null if the record has none. The result is valid until the next call. Throws RecordError if the header is invalid.
  [[nodiscard]] const TableSchema* read(const Record& record);
  // The same after cdc::use_closest_types.
  [[nodiscard]] const TableSchema* read_closest(const Record& record);

 private:
  std::map<std::string, TableSchema, std::less<>> known_;
  std::map<const TableSchema*, std::pair<std::string, TableSchema>> closest_;  // with the database's header that it follows from
  std::size_t known_bytes_ = 0;
};

}  // namespace sluice
