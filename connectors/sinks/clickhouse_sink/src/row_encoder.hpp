// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include <sluice/json_writer.hpp>
#include <sluice/mirror/column_plan.hpp>
#include <sluice/values/decoder.hpp>
#include <sluice/values/misfit_report.hpp>

#include "server.hpp"
#include "source_rows.hpp"
#include "table.hpp"

namespace sluice::clickhouse_sink {

// Converts the rows of insert mode for columns with native types. One thread at a time.
class RowEncoder {
 public:
  RowEncoder(const Settings& settings, const Context& context, Server& server) : settings_(settings), server_(server), report_(context) {}

  // Returns the columns that must first be added or become Nullable. If there are none, it has reported the values that do not fit.
  // Throws RecordError.
  [[nodiscard]] std::vector<mirror::PlanColumn> encode(const Table& table, const SourceRow& row);
  // False if the payload can be inserted as it is.
  [[nodiscard]] bool has_converted() const { return has_converted_; }
  // The converted row's JSON.
  [[nodiscard]] const std::string& object() const { return object_; }
  // A column in which the server will store its default instead of a null. Empty if there is none.
  [[nodiscard]] std::string_view defaulted_column() const { return defaulted_; }

 private:
  struct CachedStorage {
    Type stored{};
    Type source{};
    bool has_database_text = false;
    values::Storage storage{};
  };

  [[nodiscard]] values::Fit decode(const std::string& name, const Column& column, JsonValue field);
  [[nodiscard]] bool needs_conversion(const SourceRow& row) const;
  [[nodiscard]] bool needs_decoding(const std::string& name, const Column& column, JsonValue field) const;
  void check(std::string_view name, JsonValue value);
  void add_field(JsonValue field, JsonWriter& json);
  void add_native(const std::string& name, const Column& column, JsonValue field, JsonWriter& json);
  [[nodiscard]] bool add_owners_array(const std::string& name, const Column& column, JsonValue field, JsonWriter& json);
  void add_original(const std::string& name, JsonValue field, values::Fit fit, JsonWriter& json);

  const Settings& settings_;
  Server& server_;
  values::MisfitReport report_;
  values::Decoder decoder_;
  values::Value value_;
  JsonDocument document_;
  std::map<std::string, CachedStorage> storages_;  // by column name

  // Of the current row.
  const Table* table_ = nullptr;
  const TableSchema* schema_ = nullptr;
  JsonValue row_;
  bool has_converted_ = false;
  std::string object_;
  std::string_view defaulted_;
  std::vector<mirror::PlanColumn> needs_;
  std::vector<std::pair<std::string_view, values::Fit>> misfits_;
};

}  // namespace sluice::clickhouse_sink
