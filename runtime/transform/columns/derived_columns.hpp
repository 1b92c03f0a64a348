// SPDX-License-Identifier: Apache-2.0
// Follows the columns that steps add to the row of one change event, and describes them in the header sluice.derived. A mirror sets such
// a column to null when a later row lacks it, unless that event lacks one of the column's inputs. docs/internals/change-protocol.md has
// the format.
#pragma once

#include <map>

#include "runtime/transform/stage.hpp"

namespace sluice::transform {

class DerivedColumns {
 public:
  // Call with the decoded event. The other functions do nothing unless a mirror needs the header.
  void read(const Event& event, std::span<const Stage> stages, Arena& arena);
  // These two surround Stage::run. `has_failed`: the step has passed the event on after an error.
  void begin_step(const Stage& stage, Event& event, bool is_selected, Arena& arena);
  void end_step(const Stage& stage, std::span<Event> outputs, bool has_failed, Arena& arena);
  // Sets the header of an output that is still a change event.
  void describe(Event& event, Arena& arena) const;

 private:
  using Names = std::vector<std::string_view>;  // sorted and distinct

  void note_new_columns(const ColumnInputs& step, const Value& row, const Names& removed, Arena& arena);
  // The inputs of the derived columns that a step names.
  void inherit(const Mentions& read, Names& inputs) const;
  void inherit(std::string_view column, Names& inputs) const;

  bool is_needed_ = false;
  bool lists_all_ = false;                    // the event does not describe the source's columns
  std::map<std::string_view, Names> inputs_;  // by column
  Names steps_;                               // the ids of those that have decided about this row
  Names withheld_;                            // columns whose absence or parts say nothing about the row

  // Of the current step.
  Names before_;     // the row's columns
  Names unchanged_;  // those with a placeholder
  bool is_selected_ = false;
  bool is_due_to_change_ = false;  // `when` has this result for any row
  bool has_guessed_ = false;       // the result of `when` rests on an unchanged value
};

}  // namespace sluice::transform
