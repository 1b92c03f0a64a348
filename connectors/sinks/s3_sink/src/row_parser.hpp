// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/change/table_info.hpp>
#include <sluice/json_document.hpp>

#include "sink_settings.hpp"

namespace sluice::s3 {

// Throws FatalError unless mode = "upsert" can apply the table's events. Those of a database may hold partial rows or bulk changes.
void require_tap_table(const cdc::TableInfo* table);

// Finds the row of a record, for the formats that hold tables. Unless the mode appends, a change event gives only its row.
class RowParser {
 public:
  struct Parsed {
    JsonValue row{};         // missing if the record has none
    bool is_delete = false;  // the row is the key of one to delete
  };

  explicit RowParser(const SinkSettings& settings) : settings_(settings) {}

  // Throws RecordError, or FatalError for an event that the mode cannot apply.
  [[nodiscard]] Parsed parse(const Record& record, JsonDocument& document);

 private:
  [[nodiscard]] Parsed upserted_row(const Record& record, JsonValue payload);

  const SinkSettings& settings_;
  cdc::TableInfoReader source_tables_;
  bool gets_delete_events_ = false;
};

}  // namespace sluice::s3
