// SPDX-License-Identifier: Apache-2.0
// Lenient reads of JSON that a plugin or another release wrote. A missing or mistyped member is null, empty or 0.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <boost/json.hpp>

#include "runtime/base/text.hpp"

namespace sluice::changes {

[[nodiscard]] inline std::optional<boost::json::value> parse_document(std::string_view text) {
  boost::json::parse_options options;
  options.max_depth = 128;
  boost::system::error_code invalid;
  boost::json::value value = boost::json::parse(text, invalid, {}, options);
  if (invalid) return std::nullopt;
  return value;
}

[[nodiscard]] inline boost::json::value parse_or_null(std::string_view text) {
  return parse_document(text).value_or(nullptr);
}

[[nodiscard]] inline bool has_field(const boost::json::value& object, std::string_view name) {
  return object.is_object() && object.get_object().contains(name);
}

[[nodiscard]] inline const boost::json::value& field_of(const boost::json::value& object, std::string_view name) {
  static const boost::json::value kNull;
  return has_field(object, name) ? object.get_object().at(name) : kNull;
}

[[nodiscard]] inline std::string text_of(const boost::json::value& value) {
  return value.is_string() ? std::string(std::string_view(value.get_string())) : std::string();
}

[[nodiscard]] inline std::string text_of(const boost::json::value& object, std::string_view name) {
  return text_of(field_of(object, name));
}

[[nodiscard]] inline std::int64_t integer_of(const boost::json::value& object, std::string_view name) {
  const std::int64_t* const number = field_of(object, name).if_int64();
  return number != nullptr ? *number : 0;
}

[[nodiscard]] inline std::span<const boost::json::value> items_of(const boost::json::value& object, std::string_view name) {
  const boost::json::array* const items = field_of(object, name).if_array();
  return items != nullptr ? std::span(items->data(), items->size()) : std::span<const boost::json::value>();
}

[[nodiscard]] inline std::string bounded_name(std::string_view name) {
  constexpr std::size_t kBytesMax = 256;
  return clean_text(name, kBytesMax);
}

[[nodiscard]] inline std::string qualified_name(const std::string& schema, const std::string& table) {
  return schema.empty() ? table : schema + '.' + table;
}

}  // namespace sluice::changes
