// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

#include "offset_store.hpp"
#include "sink_config.hpp"

namespace sluice::postgres {

struct Field {
  std::string_view name;
  JsonValue value = {};
  std::string_view bytes = {};  // a whole payload or key; used if `value` is missing
};

using Operation = ChangeOperation;

// What one record asks of the database. Its views are valid until the next record is decoded.
struct RowChange {
  Operation operation = Operation::kInsert;
  std::string_view schema;
  std::string_view table;
  std::vector<Field> values;
  std::vector<Field> match;      // the row's key, or the whole old row
  bool match_whole_row = false;  // the table has no key
  bool expect_new = false;       // an upsert that should find no row
  bool changes_key = false;
  std::string_view source_columns;  // kColumnsHeader
  std::string_view source_slot;     // kSlotHeader
};

[[noreturn]] void reject_record(std::string reason);

// Decodes records according to the sink's mode. Throws RecordError.
class RecordDecoder {
 public:
  explicit RecordDecoder(const SinkConfig& config) : config_(config) {}

  // Returns false if the record needs no change. Advances `progress.applied`.
  [[nodiscard]] bool decode(const Record& record, std::string_view topic, Progress& progress, RowChange& change);
  // Outside cdc mode: fills in `match` for these key columns, from the values or else from the record's key.
  void add_key(const Record& record, const std::vector<std::string>& columns, RowChange& change);

 private:
  [[nodiscard]] bool decode_event(const Record& record, Progress& progress, RowChange& change);

  const SinkConfig& config_;
  JsonDocument payload_;
  JsonDocument key_;
  ChangeEventReader events_{"postgres.record"};
};

}  // namespace sluice::postgres
