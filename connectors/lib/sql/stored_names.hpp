// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include <sluice/change/table.hpp>
#include <sluice/mirror/row_change.hpp>

#include "connectors/lib/sql/reserved_names.hpp"

namespace sluice::sql {

// A name of at most 63 bytes that both databases accept: the start of `name`, an underscore and a checksum of all of it.
// Tables keep these names, so the rule must not change.
[[nodiscard]] std::string checksummed_name(std::string_view name);

// True if `column` is the checksummed_name or the unreserved_name of `field`.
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

// Gives the columns whose names the database reserves their unreserved_name, in the fields of a change and in its descriptions.
class ReservedColumns {
 public:
  using Test = std::function<bool(std::string_view name)>;

  // The change's names and the result are valid until the next call. The description may be null.
  const TableSchema* rename(mirror::RowChange& change, const TableSchema* described, const Test& is_reserved);

 private:
  [[nodiscard]] std::string_view rename_source_columns(const mirror::RowChange& change, const Test& is_reserved);

  std::set<std::string, std::less<>> names_;
  TableSchema described_;
  std::string table_;  // of the last change whose source columns were renamed
  std::string source_columns_;
  std::string renamed_columns_;
};

}  // namespace sluice::sql
