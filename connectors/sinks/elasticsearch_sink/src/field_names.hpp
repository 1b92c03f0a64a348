// SPDX-License-Identifier: Apache-2.0
// The names that the server refuses at the top of a document.
//
// A reserved name gains an underscore, as in _id_. In a name that is no valid path, such as .a, each dot also becomes an underscore. With
// mapping = "connect_schema", no field is renamed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/json_document.hpp>

namespace sluice::elasticsearch_sink {

// A document may set this field on purpose, to count as several in aggregations. Only a column of that name is renamed.
inline constexpr std::string_view kDocCountField = "_doc_count";

// The documents::NameRule of the server.
[[nodiscard]] std::optional<std::string> stored_field_name(std::string_view name, bool is_whole_key);

// Applies that rule outside cdc mode. Each result is valid until the next call of its function.
// With `has_metadata`, the row is from another index, and its `_id`, `_index` and `_routing` are left out.
class FieldNames {
 public:
  // The JSON of the renamed document. Empty if no name changes. `table` may be null. Throws RecordError.
  [[nodiscard]] std::string_view rename(JsonValue document, const TableSchema* table, bool has_metadata);
  [[nodiscard]] const TableSchema* rename(const TableSchema* table, bool has_metadata);

 private:
  std::string document_;
  TableSchema table_;
};

}  // namespace sluice::elasticsearch_sink
