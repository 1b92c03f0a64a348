// SPDX-License-Identifier: Apache-2.0
// Reads application/x-www-form-urlencoded text: the body of a form, or the query of a URL.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace sluice::webhook_source {

using FormFields = std::vector<std::pair<std::string, std::string>>;

// A malformed escape stays as it is, and a name without `=` has an empty value.
[[nodiscard]] FormFields decode_form(std::string_view text);

// A JSON object of strings, with an array for a repeated name. Returns nothing if the text is not a form in UTF-8.
[[nodiscard]] std::optional<std::string> form_to_json(std::string_view text);

}  // namespace sluice::webhook_source
