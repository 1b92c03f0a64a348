// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/pattern.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {

// Does to the fields inside any value what a step does to those of the payload. Each function returns whether it has changed something.
class ValueHider {
 public:
  // Without a `replace`, it removes the fields.
  explicit ValueHider(Step::Replacer replace) : replace_(std::move(replace)) {}

  // An empty `field` stands for the holder itself.
  [[nodiscard]] Result<bool> hide(Value& holder, Path::Segments field, Arena& arena) const;
  // For MongoDB's `updatedFields`, whose names are paths such as "items.0.email".
  [[nodiscard]] Result<bool> hide_in_update(Value& updated, Path::Segments field, Arena& arena) const;
  // Replaces each word of the line that equals a scalar of `value`.
  [[nodiscard]] Result<bool> hide_in_line(Value& line, const Value& value, Arena& arena) const;

 private:
  Step::Replacer replace_;
};

// Matches an ObjectId or a UUID.
[[nodiscard]] const RE2& generated_id();
// Like `replace`, but leaves a value alone if only its ObjectIds and UUIDs would change.
[[nodiscard]] Step::Replacer sparing_ids(Step::Replacer replace);

// False only if the text is certainly no JSON with that field.
[[nodiscard]] bool may_hold_field(std::string_view text, Path::Segments field);

}  // namespace sluice::transform
