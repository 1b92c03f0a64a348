// SPDX-License-Identifier: Apache-2.0
#include <sluice/split_name.hpp>

#include <algorithm>

#include <sluice/abi/splits.h>
#include <sluice/utf8.hpp>

namespace sluice {

bool is_split_name(std::string_view name) {
  const auto is_control = [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; };
  return name.size() <= SLUICE_SPLIT_NAME_MAX_BYTES && is_utf8(name) && std::none_of(name.begin(), name.end(), is_control);
}

}  // namespace sluice
