// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include <sluice/mirror/derived_fields.hpp>
#include <sluice/mirror/target.hpp>

namespace sluice::mirror {

// Follows the derived columns of one transaction's tables. A derived column is a field that rows have and the source does not describe,
// such as one that a transform makes. A step omits such a field when its input is missing, and an upsert would keep the old value.
class DerivedColumns {
 public:
  explicit DerivedColumns(Target& target) : target_(target) {}

  // Gives the target a column for each new field of the row that has a value, and the row its DerivedFields::add_nulls. A new row gets
  // the columns' defaults instead. `described` has the source's columns, or is empty for an event without a table header. Returns whether
  // `table.derived` has learnt something.
  bool complete(TrackedTable& table, const std::vector<TrackedColumn>& described, RowChange& change, bool is_new_row);
  // Call when the target table may have been created or altered.
  void forget(const TrackedTable& table) { reviews_.erase(&table); }

 private:
  struct Review {
    bool replaces_rows = false;          // see Target
    std::set<std::string> untyped = {};  // fields that have only been null, and that the target lacks
  };

  // The first call for a table forgets the derived columns that the target lacks or the source has.
  [[nodiscard]] Review& review(TrackedTable& table, const std::vector<TrackedColumn>& described);

  Target& target_;
  std::map<const TrackedTable*, Review> reviews_;
  DerivedFields fields_;
};

}  // namespace sluice::mirror
