// SPDX-License-Identifier: Apache-2.0
// Writes TOML that documents itself from a JSON Schema.
#pragma once

#include <string>
#include <string_view>

#include <boost/json/value.hpp>

namespace sluice::app {

// One `key = value` line.
[[nodiscard]] std::string toml_assignment(std::string_view key, const boost::json::value& value);

// The text as wrapped comment lines.
[[nodiscard]] std::string toml_comment(std::string_view text);

// Every key of `schema` below its description. Keys in `values` and required keys come first; the others are commented out.
[[nodiscard]] std::string commented_settings(const boost::json::value& schema, const boost::json::value& values);

}  // namespace sluice::app
