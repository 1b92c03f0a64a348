// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>

namespace sluice::cdc {

// For a column of kColumnsHeader that type_of_column knows only by its text: the OID of a type that reads the same text as a number or a
// list, or 0. It is for sinks that lack the source's types. The arguments are those of type_of_column.
[[nodiscard]] std::uint32_t closest_type(std::string_view type, std::string_view modifier, std::string_view base_type,
                                         std::string_view base_modifier);

}  // namespace sluice::cdc
