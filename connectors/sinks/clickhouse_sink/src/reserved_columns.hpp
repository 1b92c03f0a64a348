// SPDX-License-Identifier: Apache-2.0
// A source column whose name the server or a mirror reserves, such as _version, is stored as _sluice_source_version.
#pragma once

#include <algorithm>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/mirror/table_target.hpp>

namespace sluice::clickhouse_sink {

// True for the virtual columns that a MergeTree table may define unless the server has Dialect::reserves_virtual_names.
[[nodiscard]] bool is_computed_column(std::string_view name);
// True for all virtual columns of a MergeTree table.
[[nodiscard]] bool is_servers_column(std::string_view name);
// True for those, and for the columns that a mirror adds.
[[nodiscard]] bool is_reserved_column(std::string_view name);
// For a range of columns or fields.
template <typename Range>
[[nodiscard]] bool has_reserved_column(const Range& columns) {
  return std::ranges::any_of(columns, [](const auto& column) { return column.name.starts_with('_') && is_reserved_column(column.name); });
}

// These convert between a reserved name, or that of its originals, and its substitute. They return any other name unchanged.
[[nodiscard]] std::string_view substitute_name(std::string_view source);
[[nodiscard]] std::string_view source_name(std::string_view stored);
// Gives the members of a JSON object the source's names.
[[nodiscard]] std::string with_source_names(std::string_view object);

// The names that one table has for the source's columns.
class StoredNames {
 public:
  // `needs_substitute` is called only with reserved names.
  explicit StoredNames(std::function<bool(std::string_view)> needs_substitute) : needs_substitute_(std::move(needs_substitute)) {}

  [[nodiscard]] std::string_view of(std::string_view source) const;
  [[nodiscard]] std::vector<mirror::Field> of(std::span<const mirror::Field> fields) const;
  void rename(TableColumn& column) const { column.name = std::string(of(column.name)); }

 private:
  std::function<bool(std::string_view)> needs_substitute_;
};

}  // namespace sluice::clickhouse_sink
