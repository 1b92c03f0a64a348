// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include <sluice/mirror/target.hpp>

namespace sluice::mirror {

// Follows the derived columns of one transaction's tables. A derived column is a field that rows have and the source does not describe,
// such as one that a transform makes. A step omits such a field when its input is missing, and an upsert would keep the old value.
class DerivedColumns {
 public:
  explicit DerivedColumns(Target& target) : target_(target) {}

  // Gives the target a column for each new field of the row, and the row a null for each derived column that it lacks. A column whose
  // input is an unchanged TOAST value keeps its value, and a new row gets the columns' defaults. `described` has the columns of the event's
  // source.
  void complete(TrackedTable& table, const std::vector<TrackedColumn>& described, RowChange& change, bool is_new_row);
  // Call when the target table may have been created or altered.
  void forget(const TrackedTable& table) { replaces_rows_.erase(&table); }

 private:
  // Returns Target::replaces_rows. The first call for a table forgets the derived columns that the target lacks or the source has.
  [[nodiscard]] bool review(TrackedTable& table, const std::vector<TrackedColumn>& described);
  void note_new_fields(TrackedTable& table);

  Target& target_;
  std::map<const TrackedTable*, bool> replaces_rows_;
  std::vector<const Field*> fields_;  // the current row's derived ones
};

}  // namespace sluice::mirror
