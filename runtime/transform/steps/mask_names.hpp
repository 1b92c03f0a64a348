// SPDX-License-Identifier: Apache-2.0
// Decides which field names a mask's pattern applies to, and keeps the masked names distinct.
//
// With `field_names = "auto"`, a broad pattern such as [0-9]+ spares ordinary names with up to four digits. A pattern counts as broad if it
// matches part of the sample name field_Name1.
#pragma once

#include <string_view>

#include "codec/value/value.hpp"
#include "runtime/transform/pattern.hpp"

namespace sluice::transform {

class MaskedNames {
 public:
  // `choice` is the key `field_names`. `pattern` may be null.
  MaskedNames(std::string_view choice, const RE2* pattern);

  [[nodiscard]] bool includes(std::string_view name) const;

 private:
  bool ordinary_ = false;  // names such as address_line1
  bool others_ = false;
};

// Appends _2, _3 and so on to the names of the fields at `masked` until they differ from all other names of `object`.
void number_repeated_names(Value& object, std::span<const std::size_t> masked, Arena& arena);

}  // namespace sluice::transform
