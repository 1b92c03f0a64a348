// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/status_board.hpp"
#include "connectors/lib/debezium/column.hpp"

namespace sluice::debezium {

struct TableId {
  std::string schema;  // MySQL's database
  std::string name;

  // Quoted as in a pattern.
  [[nodiscard]] std::string label() const;
  // `patterns` is a validated list of columns from the settings.
  [[nodiscard]] bool lists(const std::vector<std::string>& patterns, std::string_view column) const;
};

// The ways in which a table's events have differed from the table. A source stores them with the table's state.
class Losses {
 public:
  // The column of Loss::kTruncate is empty.
  [[nodiscard]] bool has(const std::string& column) const { return by_column_.contains(column); }
  // A column keeps its first loss, but the common kNullAsDefault must not hide another.
  [[nodiscard]] bool is_new(const std::string& column, Loss loss) const {
    const auto found = by_column_.find(column);
    return found == by_column_.end() || (found->second == Loss::kNullAsDefault && loss != Loss::kNullAsDefault);
  }
  void add(const std::string& column, Loss loss) {
    if (is_new(column, loss)) by_column_[column] = loss;
  }
  // The snapshot replaces every value. `needs_truncate` is set if consumers may have rows that it will not replace.
  void begin_snapshot(const cdc::CaptureSettings& settings, bool needs_truncate);

  // Adds a warning for each loss that the settings do not accept. `command` requests the table's snapshot.
  void show(const cdc::CaptureSettings& settings, const TableId& table, std::string_view command,
            cdc::StatusBoard::Conditions& conditions) const;

  // Writes the member "losses" of the table's state, if there is a loss.
  void write_member(JsonWriter& json) const;
  [[nodiscard]] static Losses decode(JsonValue table_state);

 private:
  std::map<std::string, Loss> by_column_;
};

}  // namespace sluice::debezium
