// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/base/result.hpp"

namespace sluice {

using PropertiesFile = std::map<std::string, std::string>;

// Parses UTF-8 text as java.util.Properties does, and trims the values as Kafka does. An error never quotes the text.
[[nodiscard]] Result<PropertiesFile> parse_properties_file(std::string_view text);

void skip_property_blanks(std::string_view& text);
// Returns the character that a backslash and `escaped` stand for.
[[nodiscard]] char unescaped_property_char(char escaped);

}  // namespace sluice
