// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/rows/describer.hpp"
#include "connectors/lib/sql/session.hpp"
#include "connectors/lib/sql/sink_settings.hpp"
#include "connectors/lib/sql/target_column.hpp"

namespace sluice::sql {

// Decodes records according to the sink's mode. Throws RecordError.
class RecordDecoder {
 public:
  RecordDecoder(const Dialect& dialect, const SinkSettings& settings, const Context& context)
      : dialect_(dialect), settings_(settings), events_(std::string(dialect.record_error), context) {}

  // The configured table, or else `fallback`.
  [[nodiscard]] std::string_view table_or(std::string_view fallback) const { return settings_.table_or(fallback); }
  [[nodiscard]] std::string_view record_error() const { return dialect_.record_error; }
  // Returns null if the record needs no change. Advances `applied`. The caller may edit the result, which is valid until the next call.
  [[nodiscard]] RowChange* decode(const Record& record, std::string_view topic, AppliedChanges& applied);
  // Adds a key column to `match` of the last result, from its values or else from the record's key. `name` must outlive the result.
  void add_key(const Record& record, std::string_view name, bool is_whole_key);

 private:
  void follow_description(const Record& record);
  [[noreturn]] void reject(std::string reason) const { throw RecordError(std::string(dialect_.record_error), std::move(reason)); }

  const Dialect dialect_;
  const SinkSettings& settings_;
  mirror::ChangeDecoder events_;
  rows::Describer describer_;
  JsonDocument payload_;
  JsonDocument key_;
  JsonValue key_object_;       // parsed at its first use
  RowChange row_;              // outside cdc mode
  RowChange* last_ = nullptr;  // the last result
};

}  // namespace sluice::sql
