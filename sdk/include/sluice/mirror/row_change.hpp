// SPDX-License-Identifier: Apache-2.0
// One change of one row, and its decoder.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/encoding_check.hpp>
#include <sluice/change/table_info.hpp>

namespace sluice::values {
class Value;
}

namespace sluice::mirror {

// Defined by a sink that looks columns up for each record.
struct TargetColumn;

struct Field {
  std::string_view name;
  JsonValue value = {};
  std::string_view bytes = {};           // a whole payload or key; used if `value` is missing
  bool is_payload = false;               // the value of `payload_column`
  bool is_derived = false;               // a transform makes it; see DerivedFields
  const TargetColumn* column = nullptr;  // for the sink's own use
  const values::Value* typed = nullptr;  // the value to store or match, in a column that TableTarget::stored_columns lists
};

// What one record asks of the database.
struct RowChange {
  ChangeOperation operation = ChangeOperation::kInsert;
  std::string_view schema = {};  // the event's; empty outside cdc mode
  std::string_view table = {};
  std::vector<Field> values = {};
  std::vector<Field> match = {};  // the row's key, or the whole old row
  bool match_whole_row = false;   // the table has no key
  bool expect_new = false;        // an upsert that should find no row
  bool changes_key = false;
  bool is_snapshot_row = false;
  bool is_partial = false;                 // `values` lacks columns that did not change
  bool row_may_be_missing = false;         // an update or delete that finds no row is not an error
  bool has_postgres_text = false;          // an input format has written its strings as a PostgreSQL source would
  bool is_debezium = false;                // `source_columns` comes from the schema of a Debezium event
  std::string_view source_columns = {};    // input for describe_columns; empty unless a database source wrote the record
  std::string_view database = {};          // the event's
  std::string_view source_schema = {};     // the event's, whatever `schema` is
  std::string_view source_table = {};      // the event's, whatever `table` is
  bool is_from_mysql = false;              // known only for an event
  bool needs_value_check = false;          // an event of Debezium or of a converting format, which lacks the exact source types
  JsonValue undescribed_event = {};        // the envelope of such an event, if it has no `source_columns`
  const cdc::TableInfo* source = nullptr;  // for an event of Sluice's sources in Debezium's envelope
  std::optional<ChangePosition> position = {};
  std::uint64_t offset = 0;       // of the event's last record
  JsonValue partial_row = {};     // the row of a partial change, with its placeholders
  std::string_view derived = {};  // the header sluice.derived
};

// For a key change whose old row may be missing, while the snapshot may have passed the new key already. If the change has the whole
// row, this makes it an upsert, and returns the delete that must precede it.
[[nodiscard]] std::optional<RowChange> split_key_change(RowChange& change);

// Decodes the events of every envelope, and warns about values that no input format has converted. One thread at a time.
class ChangeDecoder {
 public:
  // `error_code` is the code of a record that is not a change event.
  ChangeDecoder(std::string error_code, const Context& context) : events_(std::move(error_code)), encoding_(context) {}

  // Returns null if the record needs no change. Advances `applied`. The caller may edit the result, which is valid until the next call.
  // Throws RecordError.
  [[nodiscard]] RowChange* decode(const Record& record, AppliedChanges& applied);
  [[nodiscard]] cdc::EncodingCheck& encoding() { return encoding_; }

 private:
  ChangeEventReader events_;
  cdc::EncodingCheck encoding_;
  RowChange change_;
};

}  // namespace sluice::mirror
