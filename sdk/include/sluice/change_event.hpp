// SPDX-License-Identifier: Apache-2.0
// Reads Debezium change events, including those of postgres_cdc_source, for sinks that apply them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/change/headers.hpp>
#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

namespace sluice {

namespace cdc {
inline constexpr std::string_view kUnavailableValue = "__debezium_unavailable_value";
}  // namespace cdc

enum class ChangeOperation : std::uint8_t {
  kInsert,  // add a row to a table without a key
  kUpsert,  // `values` is the whole row
  kUpdate,  // set `values` in the row that `match` finds, and keep its other columns
  kDelete,
  kTruncate,
};

// The place of an event in its source's history. Within one generation, (commit, index) grows with each event of a table.
struct ChangePosition {
  std::string_view generation;  // changes when the source starts over
  std::int64_t commit = 0;      // orders transactions; PostgreSQL's commit LSN
  std::int64_t index = 0;       // orders the events of one transaction
};

enum class ColumnType : std::uint8_t { kOther, kBool, kInteger, kFloat, kDecimal, kText, kBinary, kDate, kTimestamp, kTimestampTz, kJson };

// A column of the source table.
struct ColumnDescription {
  std::string name;
  ColumnType type = ColumnType::kOther;
  bool key = false;
  // The exact type, for a sink of the same database system. PostgreSQL gives a built-in OID or a qualified name, and atttypmod.
  std::string native_type = {};
  std::string native_modifier = {};
  // For a domain over a built-in type, or an array of one: the built-in type that has the same values. Empty otherwise.
  std::string base_type = {};
  std::string base_modifier = {};
  bool not_null = false;  // as in TableColumn
  int key_position = 0;
};

// Decodes ChangeEvent::source_columns. Returns no columns for an empty text. Throws RecordError if the text is not JSON.
[[nodiscard]] std::vector<ColumnDescription> describe_columns(std::string_view source_columns);

// Valid until the reader's next call, and no longer than the record. JsonValue::key() gives the name of a column.
struct ChangeEvent {
  ChangeOperation operation = ChangeOperation::kInsert;
  std::string_view schema;
  std::string_view table;
  std::vector<JsonValue> values;    // the new row, without unchanged TOAST values
  std::vector<JsonValue> match;     // the row's key before the change, or the whole old row
  bool match_whole_row = false;     // the table has no key
  bool expect_new = false;          // an insert or a snapshot row
  bool changes_key = false;         // an update with the old key in `match` and the new one in `values`
  std::string_view source_columns;  // cdc::kColumnsHeader, if present
  JsonValue envelope;
  std::optional<ChangePosition> position = {};  // absent if the source gives none
  bool is_snapshot_row = false;                 // the operation is `r`
  bool is_partial = false;                      // `values` lacks unchanged TOAST values
};

// The last event of a partition that a sink has applied, per source generation. After a crash, a source repeats events at new offsets.
class AppliedChanges {
 public:
  // Returns false, and changes nothing, unless the position is beyond the last one.
  [[nodiscard]] bool advance(std::string_view generation, std::int64_t commit_lsn, std::int64_t index);
  // Forgets the position if it is at or after `commit_lsn`, and returns whether it was. A failover can discard a source's last commits.
  [[nodiscard]] bool rewind(std::string_view generation, std::int64_t commit_lsn);
  [[nodiscard]] std::string to_json() const;
  [[nodiscard]] static AppliedChanges from_json(std::string_view json);

 private:
  std::map<std::string, std::pair<std::int64_t, std::int64_t>, std::less<>> last_;
};

// postgres_cdc_source reports a key change as a delete and an insert. kUpdate merges them, which preserves unchanged TOAST values.
enum class KeyChanges : std::uint8_t { kUpdate, kDeleteAndInsert };

// One thread at a time.
class ChangeEventReader {
 public:
  explicit ChangeEventReader(std::string error_code, KeyChanges key_changes = KeyChanges::kUpdate)
      : error_code_(std::move(error_code)), key_changes_(key_changes) {}

  // Returns null for a tombstone, for the first half of a merged key change, and for an event that `applied` already covers. Advances
  // `applied`. Throws RecordError if the record is not a change event.
  [[nodiscard]] const ChangeEvent* read(const Record& record, AppliedChanges* applied = nullptr);

 private:
  void read_row(const Record& record, std::string_view op, std::string_view old_key);
  void read_members(JsonValue object, std::string_view what, std::vector<JsonValue>& members) const;

  std::string error_code_;
  KeyChanges key_changes_;
  JsonDocument payload_;
  JsonDocument key_;
  ChangeEvent event_;
};

// The value of the record's first header with this name, or an empty view.
[[nodiscard]] std::string_view header_or_empty(const Record& record, std::string_view name);

}  // namespace sluice
