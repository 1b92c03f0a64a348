// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "tables/layout.hpp"

namespace sluice::mysql_cdc {

// The table that gh-ost or pt-online-schema-change would replace with a table of this name. Empty for any other name.
[[nodiscard]] TableName original_of_shadow(const State& state, const TableName& shadow);

// Passes excluded columns on to a table's copies and replacements, and maintains Capture::uncaptured for that.
class ExclusionTracker {
 public:
  using Pointer = std::shared_ptr<const TableState>;

  ExclusionTracker(State& state, const Selection& selection) : state_(state), selection_(selection) {}

  // The table that has this name at the stream's position. Null if it is neither selected nor traced.
  [[nodiscard]] Pointer find(const TableName& name) const;
  // Call when a table gets a name; a selected table must be in the state. `origin` is the table that was copied or renamed, or null.
  void arrive(const TableName& name, const Pointer& origin);
  // The same for a table that stays in the state while another takes its place. `previous` is its state before that.
  void replace(const TableState& previous, const Pointer& origin);
  // The excluded name that the table has or had. Empty if there is none.
  [[nodiscard]] TableName withheld_name(const TableName& name) const;
  // Call it after `arrive` for a renamed table, with its earlier result of `withheld_name`.
  void withhold(const TableName& name, const TableName& excluded);
  // Stores the exclusions of a table that is not captured, or is about to leave the state.
  void remember(const TableState& table);
  // Applies CREATE, ALTER or DROP to a table that is not selected, or the loss of its name in a RENAME.
  void apply_unselected(const Effect& effect);

 private:
  [[nodiscard]] Pointer remembered(const TableName& name) const;
  void forget(const TableName& name);
  void inherit(TableState& table, const TableState& from) const;

  State& state_;
  const Selection& selection_;
};

}  // namespace sluice::mysql_cdc
