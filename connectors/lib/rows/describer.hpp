// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table_schema.hpp>
#include <sluice/mirror/bulk_operation.hpp>
#include <sluice/mirror/row_change.hpp>

#include "connectors/lib/rows/description.hpp"

namespace sluice::rows {

// The name under which a database stores a column.
using Rename = std::function<std::string(std::string_view name)>;

// What a sink takes from the headers of a plain row.
struct Rules {
  bool declares = true;
  bool reads_native_types = false;
  bool prefers_native_types = false;  // the sink can create them, so they need no declared types
  bool uses_closest_types = false;    // see cdc::use_closest_types
  bool reads_column_options = false;
  Rename declared_name = {};
};

// Merges a record's headers and Debezium's schema into a Description, once for each distinct set of headers.
// A result is valid until the next call. Consecutive results have the same address only if they are equal. One thread at a time.
class Describer {
 public:
  explicit Describer(Rules rules = {}) : rules_(std::move(rules)) {}

  // For a plain row. If its `fields` are those of an envelope, the columns of the rows inside are not declared.
  // Throws RecordError if the declared types are invalid.
  [[nodiscard]] const Description& describe(const Record& row, std::span<const mirror::Field> fields = {});
  // Events and bulk operations declare no types, so the rules do not apply.
  [[nodiscard]] const Description& describe(const mirror::RowChange& event);
  [[nodiscard]] const Description& describe(const mirror::BulkOperation& operation);
  // The last result of describe, with new names for the selected columns. `rename` must be the same in each call. Throws RecordError.
  [[nodiscard]] const Description& rename_last(const std::function<bool(std::string_view name)>& selects, const Rename& rename);

 private:
  // Everything that a description follows from.
  struct Inputs {
    Traits traits = {};
    std::string_view database = {};  // cdc::kColumnsHeader, or else cdc::kConnectColumnsHeader
    std::string_view schema = {};    // cdc::kTableSchemaHeader, or else cdc::kTypesHeader
    std::string_view options = {};

    friend auto operator<=>(const Inputs&, const Inputs&) = default;
  };

  struct Entry {
    std::string database;
    std::string schema;
    std::string options;
    Inputs inputs;  // points into the three texts
    TableSchema declared;
    Description description;
    std::vector<std::string_view> renamed_columns;  // in `description`
    Description renamed;
  };

  // `record` is needed only for declared types.
  [[nodiscard]] const Description& find_or_merge(const Inputs& inputs, const Record* record);
  [[nodiscard]] static Description merge(const Entry& entry, const Rename& rename);

  const Rules rules_;
  std::map<Inputs, std::unique_ptr<Entry>> entries_;
  std::size_t bytes_ = 0;  // of the entries, roughly
  Entry* last_ = nullptr;
  std::vector<std::string_view> selected_;
};

}  // namespace sluice::rows
