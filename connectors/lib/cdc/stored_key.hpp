// SPDX-License-Identifier: Apache-2.0
// The key of a row in a source's state.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

namespace sluice::cdc {

// Writes a JSON array of base64 strings, because the values need not be UTF-8.
inline void write_key(const std::vector<std::string>& key, JsonWriter& json) {
  json.begin_array();
  for (const std::string& value : key) json.string(base64_encode(value));
  json.end_array();
}

inline void write_keys(const std::vector<std::vector<std::string>>& keys, JsonWriter& json) {
  json.begin_array();
  for (const std::vector<std::string>& key : keys) write_key(key, json);
  json.end_array();
}

// Returns nothing if an item is not base64.
[[nodiscard]] inline std::optional<std::vector<std::string>> decode_key(JsonValue array) {
  std::vector<std::string> key;
  for (const JsonValue item : array) {
    auto value = base64_decode(item.text());
    if (!value) return std::nullopt;
    key.push_back(*std::move(value));
  }
  return key;
}

}  // namespace sluice::cdc
