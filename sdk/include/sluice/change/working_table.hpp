// SPDX-License-Identifier: Apache-2.0
// The tables that a migration builds, fills and renames over another.
#pragma once

#include <cstdint>
#include <string_view>

namespace sluice::cdc {

// On a `gone` marker. It concerns the copy under the marker's name, whichever table has filled that.
inline constexpr std::string_view kVacatedHeader = "sluice.vacated";

// How a name came to have no table.
enum class Vacancy : std::uint8_t {
  kDropped,  // or no longer captured; the marker has no kVacatedHeader
  kUnknown,
  kRenamed,  // over another table
};

[[nodiscard]] std::string_view header_of(Vacancy vacancy);
[[nodiscard]] Vacancy vacancy_of(std::string_view header);

// Whether the name has a word such as `new` or `tmp`.
[[nodiscard]] bool is_working_name(std::string_view name);
// Whether the name is that of `table` with only such words added, as in `users_new` or `_alembic_tmp_users`.
[[nodiscard]] bool is_working_name_of(std::string_view name, std::string_view table);

}  // namespace sluice::cdc
