// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <string>
#include <string_view>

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

  // The new names are valid until the next call.
  void rename(mirror::RowChange& change, Rule rule);

 private:
  std::deque<std::string> names_;
};

// Gives the columns whose names the database reserves their unreserved_name, in the fields of a change.
class ReservedColumns {
 public:
  using Test = std::function<bool(std::string_view name)>;

  // Returns true if the row's description may have such a column too.
  [[nodiscard]] bool rename(mirror::RowChange& change, const Test& is_reserved);

 private:
  std::set<std::string, std::less<>> names_;
};

}  // namespace sluice::sql
