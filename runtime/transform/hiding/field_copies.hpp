// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>

#include "runtime/transform/condition.hpp"
#include "runtime/transform/events/event_rule.hpp"
#include "runtime/transform/hiding/row_copies.hpp"
#include "runtime/transform/hiding/value_hider.hpp"

namespace sluice::transform {

// Makes a `mask`, `hash` or `delete_fields` reach every copy that a record has of a field, or else fails the record.
// docs/reference/transforms.md has the rules.
class FieldCopies {
 public:
  struct Context {
    std::span<const Value> steps{};  // the settings of the whole chain
    std::size_t index = 0;
    Step::Replacer replace{};
    std::vector<std::shared_ptr<FieldWatch>> watches{};  // of the step's `fields`
    EventRule* events = nullptr;
  };

  FieldCopies(HidingStep step, Context context);
  FieldCopies(const FieldCopies&) = delete;
  FieldCopies& operator=(const FieldCopies&) = delete;

  // Runs the step if the event is selected. An old row or a tombstone can meet `when` although the event does not.
  [[nodiscard]] Result<void> apply(Step& step, const Condition* when, bool is_selected, Event& event, Arena& arena, Events& out) const;
  // Whether a record has got another key since the last call, although the step does not name the key.
  [[nodiscard]] bool take_key_change() const { return std::exchange(has_changed_key_, false); }

 private:
  struct Visit;
  // The key or a header, which holds nothing but the value of a field.
  struct BareCopy {
    const HidingStep::Field* field = nullptr;
    std::string_view header{};  // empty for the key
  };

  // Returns whether the step itself applies.
  [[nodiscard]] Result<bool> hide_copies(const Condition* when, bool is_selected, Event& event, Arena& arena) const;
  [[nodiscard]] Result<void> hide_copy(const RowCopy& copy, Visit& visit) const;
  [[nodiscard]] const ValueHider& hider_of(const RowCopy& copy) const { return copy.spares_ids ? id_hider_ : hider_; }
  [[nodiscard]] Result<bool> hide_in_key(Value& key, const RowCopy& copy, const Visit& visit) const;
  [[nodiscard]] Result<void> hide_in_keys(const RowCopy& copy, const Visit& visit) const;
  void note_changed_key(Event& event, std::string_view column, bool is_row, Arena& arena) const;
  void give_up_key(Event& event, std::string_view column, bool is_row, Arena& arena) const;
  [[nodiscard]] Result<void> restore_ids(Event& event, Arena& arena) const;
  [[nodiscard]] Result<void> hide_in_lines(Event& event, Arena& arena) const;
  [[nodiscard]] std::vector<BareCopy> bare_copies(const Event& event) const;
  void hide_bare_copy(const BareCopy& copy, Event& event, Arena& arena) const;

  const HidingStep step_;
  const Context context_;
  const ValueHider hider_;
  const ValueHider id_hider_;
  const std::vector<RowCopy> copies_;
  const bool hides_in_document_;
  std::optional<RE2> row_pattern_;  // set if the step masks by pattern in a whole row
  mutable bool has_changed_key_ = false;
  mutable std::string previous_key_;
  mutable std::optional<bool> hid_previous_key_;
};

}  // namespace sluice::transform
