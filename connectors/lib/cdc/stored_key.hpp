// SPDX-License-Identifier: Apache-2.0
// The key of a row in a source's state.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>

namespace sluice::cdc {

// A JSON array of base64 strings, because the values need not be UTF-8.
[[nodiscard]] inline std::string encode_key(const std::vector<std::string>& key) {
  std::string out = "[";
  for (const std::string& value : key) out.append(out.size() > 1 ? ",\"" : "\"").append(base64_encode(value)).push_back('"');
  return out + ']';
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
