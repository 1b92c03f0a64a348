// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change_event.hpp>

#include <sluice/change/table_info.hpp>
#include "connectors/lib/cdc/row_json.hpp"
#include "connectors/lib/postgres/column_types.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

using cdc::Cell, cdc::Tuple;

using cdc::kSlotHeader;

inline constexpr Oid kTimestamp = 1114;
inline constexpr Oid kTimestampTz = 1184;

struct SourceColumn {
  std::string name;
  Oid type = 0;
  std::int32_t modifier = -1;
  bool key = false;
  int key_position = 0;  // as in cdc::ColumnEntry
  bool not_null = false;
  Oid collation = 0;
};

// Encodes the rows of one table or query as JSON objects, without loss.
class RowFormat : public cdc::RowJson {
 public:
  // Uses `catalog` to look up the names of user-defined types, unless `types` has them.
  RowFormat(const std::vector<SourceColumn>& columns, Connection& catalog, ColumnTypes* types = nullptr);

  // Adds the row's new enum labels to the header, and returns whether it has any. The server announces none.
  [[nodiscard]] bool learn_labels(const Tuple& row, Connection& catalog);

 private:
  explicit RowFormat(std::vector<cdc::ColumnEntry> entries);

  std::vector<cdc::ColumnEntry> entries_;  // empty if there is no enum
};

[[nodiscard]] std::vector<SourceColumn> result_columns(const Rows& result);
// The columns of the table's replica identity index, or else of its primary key unless that is deferrable.
[[nodiscard]] std::vector<std::string> key_columns(Connection& catalog, Oid table);
// Marks exactly the named columns as the key, or none if one of them is absent.
void mark_key(std::vector<SourceColumn>& columns, const std::vector<std::string>& names);
// Sets NOT NULL and the collations as the table has them now.
void read_attributes(std::vector<SourceColumn>& columns, Connection& catalog, Oid table);
// Points `tuple` at the first row of `result`.
void read_tuple(const Rows& result, Tuple& tuple);

}  // namespace sluice::postgres
