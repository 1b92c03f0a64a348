// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table_schema.hpp>
#include <sluice/mirror/row_change.hpp>
#include <sluice/values/storage.hpp>

#include "connectors/lib/sql/session.hpp"
#include "connectors/lib/sql/sink_settings.hpp"

// A column of a target table.
struct sluice::mirror::TargetColumn {
  std::string name;
  std::string quoted;
  std::string type = {};             // as the server formats it; only for dialects that cast values
  TypeKind kind = TypeKind::kOther;  // only as exact as the dialect needs it to write a value
  bool generated = false;
  bool identity_always = false;
  std::string base_type = {};               // like `type`, but that of a domain's values; in MySQL, the type without its arguments
  bool is_key = false;                      // in the primary key
  std::optional<Type> chosen = {};          // the type in its comment; see column_widening.hpp
  values::Storage storage = {};             // valid if it has one
  const TargetColumn* originals = nullptr;  // the column for its values that do not fit
};

namespace sluice::sql {

using Column = mirror::TargetColumn;
using mirror::Field, mirror::RowChange, mirror::split_key_change;

// Decodes records according to the sink's mode. Throws RecordError.
class RecordDecoder {
 public:
  RecordDecoder(const Dialect& dialect, const SinkSettings& settings, const Context& context)
      : dialect_(dialect), settings_(settings), events_(std::string(dialect.record_error), context) {}

  // The configured table, or else `fallback`.
  [[nodiscard]] std::string_view table_or(std::string_view fallback) const { return settings_.table_or(fallback); }
  // Returns null if the record needs no change. Advances `applied`. The caller may edit the result, which is valid until the next call.
  [[nodiscard]] RowChange* decode(const Record& record, std::string_view topic, AppliedChanges& applied);
  // Adds a key column to `match` of the last result, from its values or else from the record's key. `name` must outlive the result.
  void add_key(const Record& record, std::string_view name, bool is_whole_key, const Column* column = nullptr);
  // With `follow_description`: the description of the last result.
  [[nodiscard]] const TableSchema& description() const { return *description_; }

 private:
  void follow_description(const Record& record);
  [[noreturn]] void reject(std::string reason) const { throw RecordError(std::string(dialect_.record_error), std::move(reason)); }

  const Dialect dialect_;
  const SinkSettings& settings_;
  mirror::ChangeDecoder events_;
  TableSchemaReader descriptions_;
  const TableSchema* description_ = nullptr;
  JsonDocument payload_;
  JsonDocument key_;
  JsonValue key_object_;       // parsed at its first use
  RowChange row_;              // outside cdc mode
  RowChange* last_ = nullptr;  // the last result
};

}  // namespace sluice::sql
