// SPDX-License-Identifier: Apache-2.0
// A connector definition as the user wrote it: references are unresolved and defaults are not filled in.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include <boost/json.hpp>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::definitions {

inline constexpr std::size_t kDefinitionBytesMax = 32U << 10;  // of to_toml()

struct Document {
  boost::json::object values{};  // holds only values that TOML can represent
  config::Tree positions{};      // the parsed TOML, if any, for lines and columns

  // Returns the string at a top-level key, or an empty string.
  [[nodiscard]] std::string text(std::string_view key) const;
  [[nodiscard]] config::Tree tree() const;
};

// `input` is a JSON object, or a string of TOML or JSON. Null members are dropped. `name` stands for the file in messages.
[[nodiscard]] std::expected<Document, config::Finding> parse_document(const boost::json::value& input,
                                                                      const std::string& name = "definition");
// Like parse_document(). Errors: config.invalid.
[[nodiscard]] Result<Document> require_document(const boost::json::value& input, const std::string& name = "definition");

// Keeps the order of keys below the top level, which matters to transforms. toml++ would sort them.
[[nodiscard]] std::string to_toml(const boost::json::object& values);
[[nodiscard]] std::string toml_value(const boost::json::value& value);
[[nodiscard]] std::string toml_key(std::string_view key);

}  // namespace sluice::definitions
