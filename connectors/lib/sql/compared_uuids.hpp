// SPDX-License-Identifier: Apache-2.0
// The names that a PostgreSQL target gives to its type uuid in a comparison with MySQL's texts. Both sides then use that spelling.
#pragma once

#include <string_view>

namespace sluice::sql {

inline constexpr std::string_view kHyphenatedUuid = "uuid";
inline constexpr std::string_view kPlainUuid = "uuid without hyphens";

}  // namespace sluice::sql
