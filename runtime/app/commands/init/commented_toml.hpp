// SPDX-License-Identifier: Apache-2.0
// Writes TOML that documents itself from a JSON Schema.
#pragma once

#include <string>
#include <string_view>

#include <boost/json/value.hpp>

namespace sluice::app {

// The key, quoted if necessary.
[[nodiscard]] std::string toml_key_text(std::string_view key);

// One `key = value` line, or a line with a dotted key for each member of a table.
[[nodiscard]] std::string toml_assignment(std::string_view key, const boost::json::value& value);

// The text as wrapped comment lines.
[[nodiscard]] std::string toml_comment(std::string_view text);

struct SettingsText {
  std::string active{};    // the required keys, and those that have a value
  std::string optional{};  // the others, commented out
};

// Every key of `schema` below its description.
[[nodiscard]] SettingsText commented_settings(const boost::json::value& schema, const boost::json::value& values);

}  // namespace sluice::app
