// SPDX-License-Identifier: Apache-2.0
// The numbers of MySQL's binary JSON. Its parser makes a 64-bit integer or a double of each, but SQL can also put a DECIMAL into a
// document. MariaDB keeps JSON as text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sluice::mysql {

// False if the server's parser certainly reads every number of the text exactly.
[[nodiscard]] bool may_misread_number(std::string_view json);
// The SQL literal that gives a document this JSON number. It is empty if the parser reads the number exactly. Returns nothing if neither a
// double nor a DECIMAL holds it.
[[nodiscard]] std::optional<std::string> json_number_literal(std::string_view number);
// Replaces each number that has no such literal by the nearest double, or by null beyond their range. Returns nothing if there is none.
[[nodiscard]] std::optional<std::string> round_json_numbers(std::string_view json);

}  // namespace sluice::mysql
