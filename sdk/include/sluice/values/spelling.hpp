// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/json_document.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/widening.hpp>

namespace sluice::values {

// Whether a column of numbers or booleans loses a part of a value that its source now describes as text, as in "007" or "1.10".
[[nodiscard]] inline bool loses_text(JsonValue field, TypeKind stored) {
  if (field.kind() != JsonKind::kString) return false;
  const std::string_view text = field.text();
  if (stored == TypeKind::kBool) return text != "true" && text != "false";
  return is_number_kind(stored) && std::to_string(parse_integer(text).value_or(0)) != text;
}

}  // namespace sluice::values
