// SPDX-License-Identifier: Apache-2.0
// Unchanged TOAST columns in change events. The event has a placeholder for each, and a sink keeps the value that it already has.
//
// A jq program or Python function may move a placeholder and compare it with null. Simple edits skip it, such as `.after.bio |=
// ascii_upcase` in a jq program without variables, or strip(), upper() and lower() in Python. Any other use fails the record, even inside
// `try`. The check is off for a jq program that contains `unavailable_value` or `.unchanged`.
#pragma once

#include "codec/value/value.hpp"

namespace sluice::transform {

// Ends the message of a step that needs the value of such a column.
inline constexpr std::string_view kUnchangedHint =
    "an unchanged TOAST column has no value in the event; set REPLICA IDENTITY FULL on the table";

// True for each form of the placeholder. A step that edits values leaves it as it is.
[[nodiscard]] bool is_unchanged(const Value& value);
// The placeholder of a text column.
[[nodiscard]] Value unchanged_placeholder();

// The list `unchanged` of a postgres_cdc_source event. Sinks trust it, so it must follow the columns that steps rename or replace.
class UnchangedList {
 public:
  // Call with the decoded payload, before any step.
  void read(const Value& event, Arena& arena);
  // Rewrites the list in a payload that steps made from that one, if it is still a change event.
  void update(Value& event, Arena& arena) const;

 private:
  bool present_ = false;
  Value lookalikes_ = Value::object();  // columns whose real value equals the placeholder
};

}  // namespace sluice::transform
