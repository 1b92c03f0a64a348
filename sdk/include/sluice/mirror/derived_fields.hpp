// SPDX-License-Identifier: Apache-2.0
// Decides which of a row's missing derived columns become null. See the header sluice.derived in docs/internals/change-protocol.md.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/mirror/row_change.hpp>
#include <sluice/mirror/tracked_table.hpp>

namespace sluice::mirror {

// Each function throws RecordError if the change's header is not JSON. One thread at a time.
class DerivedFields {
 public:
  // Whether the change's header says that a transform has made the field.
  [[nodiscard]] bool is_listed(const RowChange& change, std::string_view name);
  // Sets Field::is_derived for the fields that `described` lacks. If that is empty, it sets it for those that the header lists.
  // Returns whether there is such a field.
  bool mark(RowChange& change, const std::vector<TrackedColumn>& described);
  // Stores the marked fields and their inputs in `known`. Returns whether that has changed.
  bool learn(const RowChange& change, DerivedInputs& known);
  // Adds a marked null for each known column that the row lacks, unless the event lacks one of its inputs. The names point into `known`.
  void add_nulls(RowChange& change, const DerivedInputs& known);

 private:
  void load(const RowChange& change);
  [[nodiscard]] bool lacks(std::string_view input) const;

  std::string header_;  // from which the other members were read
  DerivedInputs columns_;
  std::set<std::string, std::less<>> steps_;
  std::set<std::string, std::less<>> withheld_;
};

}  // namespace sluice::mirror
