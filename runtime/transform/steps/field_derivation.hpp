// SPDX-License-Identifier: Apache-2.0
// The paths of a step that computes `target` from `field`.
#pragma once

#include "runtime/transform/path.hpp"

namespace sluice::transform {

// The target is the field itself, another field, or ".", which merges an object into the payload. In the items of an array, it must be the
// field or a sibling: items.sku and items.product.
class FieldDerivation {
 public:
  enum class Null : std::uint8_t { kSkip, kConvert };

  // Reads the key `field`.
  FieldDerivation(Options& options, std::string_view target, Null null = Null::kSkip);

  [[nodiscard]] const Path& source() const { return source_; }
  [[nodiscard]] const Path& target() const { return target_; }
  [[nodiscard]] bool merges() const { return target_.is_payload() && !source_.is_payload(); }

  // Fails if the field is missing. A field below null is not: a delete event has null for its new row.
  [[nodiscard]] Result<void> require(Event& event, Arena& arena) const;
  // `convert` replaces a copy of each value with the result. A missing field has no result. The result for an unchanged TOAST
  // value is its placeholder.
  [[nodiscard]] Result<void> apply(Event& event, Arena& arena, const Path::Visitor& convert) const;

 private:
  [[nodiscard]] bool skips(const Value* field) const { return field == nullptr || (skips_null_ && field->is(Kind::kNull)); }
  [[nodiscard]] Result<void> merge(Event& event, Arena& arena, const Path::Visitor& convert) const;
  [[nodiscard]] Result<void> apply_in_items(Value& parent, Arena& arena, const Path::Visitor& convert, bool& found) const;

  Path source_;
  Path target_;
  bool siblings_;
  bool skips_null_;
};

}  // namespace sluice::transform
