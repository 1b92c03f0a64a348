// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "row_writer.hpp"

namespace sluice::mysql_sink {

// Maps records to tables and columns according to the sink's mode.
class RecordDecoder {
 public:
  RecordDecoder(const Settings& settings, const Context& context, Connection& sql) : settings_(settings), context_(context), sql_(sql) {}

  // Returns null if the record needs no change. The result is valid until the next call. Throws RecordError or ConnectorError.
  [[nodiscard]] const RowChange* decode(const Record& record, std::string_view topic, AppliedChanges& applied);
  // Reads the definitions again at their next use, to see added columns.
  void forget_tables() { tables_.clear(); }

 private:
  [[nodiscard]] bool decode_event(const Record& record, AppliedChanges& applied);
  void decode_row(const Record& record);
  // Returns true if it had to read the table's definition.
  bool select_table(std::string_view default_name);
  void add_field(JsonValue field, std::vector<Cell>& cells) const;
  void add_key(const Record& record, const Column& column, bool is_whole_key);
  void check_key_collation() const;

  const Settings& settings_;
  const Context& context_;
  Connection& sql_;
  std::map<std::string, Table, std::less<>> tables_;
  ChangeEventReader events_{"mysql.record"};
  JsonDocument payload_;
  JsonDocument key_;
  JsonValue key_object_;  // parsed at its first use
  RowChange change_;
  bool from_postgres_ = false;
};

}  // namespace sluice::mysql_sink
