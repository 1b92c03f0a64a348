// SPDX-License-Identifier: Apache-2.0
// Dates in years outside 1 to 9999.
#pragma once

#include <cstdint>
#include <string>

namespace sluice::values {

// Like append_date, but no count means infinity. A year outside 0 to 9999 has a sign, as in ISO 8601's expanded form.
void append_finite_date(std::int64_t days, std::string& out);
// Rewrites the ISO 8601 date or timestamp from `start` to the end of `text` as PostgreSQL spells it: without a sign, and the year 0 as 1
// BC.
void use_database_year(std::string& text, std::size_t start = 0);

}  // namespace sluice::values
