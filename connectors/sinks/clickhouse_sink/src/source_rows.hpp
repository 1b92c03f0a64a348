// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/change/table_schema.hpp>

#include "connectors/lib/cdc/unsigned_columns.hpp"
#include "reserved_columns.hpp"
#include "settings.hpp"

namespace sluice::clickhouse_sink {

// A row of insert mode.
struct SourceRow {
  JsonValue fields;
  const TableSchema* schema = nullptr;  // null if the source gives no description
  bool is_renamed = false;              // so that `fields` differs from the payload
};

// Describes the rows of insert mode, and gives them their tables' column names. Results are valid until the next row. One thread at a time.
class SourceRows {
 public:
  explicit SourceRows(const Settings& settings) : settings_(settings) {}

  // Throws RecordError if the description is invalid.
  [[nodiscard]] SourceRow describe(const Record& record, JsonValue fields);
  [[nodiscard]] SourceRow rename(const SourceRow& row, const StoredNames& names);

 private:
  const Settings& settings_;
  TableSchemaReader schemas_;
  cdc::UnsignedColumns unsigned_;
  TableSchema renamed_schema_;
  JsonDocument renamed_fields_;
  std::string renamed_text_;
};

}  // namespace sluice::clickhouse_sink
