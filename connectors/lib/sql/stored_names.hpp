// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/mirror/row_change.hpp>

namespace sluice::sql {

// A name of at most 63 bytes that both databases accept: the start of `name`, an underscore and a checksum of all of it.
// Tables keep these names, so the rule must not change.
[[nodiscard]] std::string checksummed_name(std::string_view name);

// For a name that PostgreSQL reserves for a system column.
[[nodiscard]] inline std::string unreserved_name(std::string_view name) {
  return std::string(name) + '_';
}
// True if `column` is one of these replacements for `field`.
[[nodiscard]] inline bool is_stored_as(std::string_view field, std::string_view column) {
  return column == checksummed_name(field) || column == unreserved_name(field);
}

// Renames the table and the fields of a record whose names the database cannot store.
class StoredNames {
 public:
  struct Rule {
    bool (*is_possible)(std::string_view name);
    std::string (*replacement)(std::string_view name) = checksummed_name;
  };

  // Both results are valid until the next call. The description may be null.
  [[nodiscard]] const TableSchema* rename(mirror::RowChange& change, const TableSchema* described, Rule rule);

 private:
  std::deque<std::string> names_;
  TableSchema described_;
};

}  // namespace sluice::sql
