// SPDX-License-Identifier: Apache-2.0
// Writes CSV fields that are safe to open in a spreadsheet. [any thread]
#pragma once

#include <string>
#include <string_view>

namespace sluice {

// One tab, space or ASCII punctuation character other than a quote.
[[nodiscard]] bool is_csv_delimiter(std::string_view text);

// True for text that a spreadsheet would evaluate.
[[nodiscard]] bool starts_like_formula(std::string_view text);

// Appends one field, quoted as in RFC 4180 if necessary. With `escape_formulas`, an apostrophe is put before text that a spreadsheet would
// evaluate. A negative number is left as it is.
void append_csv_field(std::string_view text, char delimiter, bool escape_formulas, std::string& out);

}  // namespace sluice
