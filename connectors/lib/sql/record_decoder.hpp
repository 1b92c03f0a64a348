// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/cdc/encoding_check.hpp"
#include "connectors/lib/cdc/table_info.hpp"
#include "connectors/lib/sql/session.hpp"
#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::sql {

// Selects how a value is converted. Each dialect uses the kinds that it must tell apart.
enum class ColumnKind : std::uint8_t { kText, kChar, kNumber, kFloat, kBit, kBinary, kDateTime, kJson, kArray, kOther };

// A column of a target table.
struct Column {
  std::string name;
  std::string quoted;
  std::string type = {};  // as the server formats it; only for dialects that cast values
  ColumnKind kind = ColumnKind::kOther;
  bool generated = false;
  bool identity_always = false;
  std::string base_type = {};  // like `type`, but that of a domain's values
};

struct Field {
  std::string_view name;
  JsonValue value = {};
  std::string_view bytes = {};     // a whole payload or key; used if `value` is missing
  bool is_payload = false;         // the value of `payload_column`
  const Column* column = nullptr;  // set by a session that looks columns up for each record
};

// What one record asks of the database.
struct RowChange {
  ChangeOperation operation = ChangeOperation::kInsert;
  std::string_view schema;  // the event's; empty outside cdc mode
  std::string_view table;
  std::vector<Field> values;
  std::vector<Field> match;      // the row's key, or the whole old row
  bool match_whole_row = false;  // the table has no key
  bool expect_new = false;       // an upsert that should find no row
  bool changes_key = false;
  bool is_snapshot_row = false;
  bool is_partial = false;                 // `values` lacks columns that did not change
  bool row_may_be_missing = false;         // an update or delete that finds no row is not an error
  bool has_postgres_text = false;          // an input format has written its strings as a PostgreSQL source would
  bool is_debezium = false;                // `source_columns` comes from the schema of a Debezium event
  std::string_view source_columns;         // input for describe_columns; empty unless a database source wrote the record
  std::string_view database = {};          // the event's
  std::string_view source_table = {};      // the event's, whatever `table` is
  bool is_from_mysql = false;              // known only for an event
  bool needs_value_check = false;          // an event of Debezium or of a converting format, which lacks the exact source types
  JsonValue undescribed_event = {};        // the envelope of such an event, if it has no `source_columns`
  const cdc::TableInfo* source = nullptr;  // set by DebeziumTables for an event of Sluice's sources
};

// For a key change whose old row may be missing, while the snapshot may have passed the new key already. If the change has the whole
// row, this makes it an upsert, and returns the delete that must precede it.
[[nodiscard]] std::optional<RowChange> split_key_change(RowChange& change);

// Decodes records according to the sink's mode. Throws RecordError.
class RecordDecoder {
 public:
  RecordDecoder(const Dialect& dialect, const SinkSettings& settings, const Context& context)
      : dialect_(dialect), settings_(settings), events_(std::string(dialect.record_error)), encoding_(context) {}

  // The configured table, or else `fallback`.
  [[nodiscard]] std::string_view table_or(std::string_view fallback) const { return settings_.table_or(fallback); }
  // Returns null if the record needs no change. Advances `applied`. The caller may edit the result, which is valid until the next call.
  [[nodiscard]] RowChange* decode(const Record& record, std::string_view topic, AppliedChanges& applied);
  // Adds a key column to `match` of the last result, from its values or else from the record's key. `name` must outlive the result.
  void add_key(const Record& record, std::string_view name, bool is_whole_key, const Column* column = nullptr);

 private:
  [[nodiscard]] RowChange* decode_event(const Record& record, AppliedChanges& applied);
  [[noreturn]] void reject(std::string reason) const { throw RecordError(std::string(dialect_.record_error), std::move(reason)); }

  const Dialect dialect_;
  const SinkSettings& settings_;
  ChangeEventReader events_;
  cdc::EncodingCheck encoding_;
  JsonDocument payload_;
  JsonDocument key_;
  JsonValue key_object_;  // parsed at its first use
  RowChange change_;
};

}  // namespace sluice::sql
