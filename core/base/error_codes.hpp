// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string_view>

#include "core/base/error.hpp"

namespace sluice {

// Whether the enum has a name for the value. Compilers print an enumerator by its name, and any other value as a cast.
template <auto Code>
consteval bool is_enumerator() {
  const std::string_view text = __PRETTY_FUNCTION__;  // "… [Code = sluice::Errc::kIo]"
  return text.substr(text.rfind("Code = ")).find('(') == std::string_view::npos;
}

// The number of codes in an error enum. Its enumerators must be dense and start at 0.
template <ErrorEnum E, std::size_t Code = 0>
consteval std::size_t count_codes() {
  if constexpr (is_enumerator<static_cast<E>(Code)>()) {
    return count_codes<E, Code + 1>();
  } else {
    return Code;
  }
}

}  // namespace sluice
