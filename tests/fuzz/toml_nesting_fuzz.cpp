// SPDX-License-Identifier: Apache-2.0
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "runtime/config/toml/toml_nesting.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto at = sluice::config::find_excess_nesting(text);
  // The offset is the first level too many: the text before it is within the limit.
  if (at && (!std::string_view(".[{").contains(text.at(*at)) || sluice::config::find_excess_nesting(text.substr(0, *at)))) std::abort();
  return 0;
}
