// SPDX-License-Identifier: Apache-2.0
// The streams of a catalog, and the settings that refer to them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/taps/settings.hpp"

namespace sluice::taps {

// The path of each field of a key.
using KeyFields = std::vector<std::vector<std::string>>;

struct Stream {
  std::string name = {};
  std::string short_name = {};  // settings may use it too
  std::vector<std::string> fields = {};
  KeyFields key = {};
  std::string cursor = {};
  std::string mode = {};
  bool selected = false;
  bool has_own_key = false;     // from key_fields
  bool has_own_cursor = false;  // from cursor_fields
  bool has_own_mode = false;    // from sync_modes
};

// Applies select, cursor_fields, key_fields and sync_modes. Throws FatalError if they name a stream or a field that does not exist.
void select_streams(const TapSettings& settings, std::vector<Stream>& streams);

// Reads a list of fields, each a name or a path.
[[nodiscard]] KeyFields key_fields_of(JsonValue list);
// Reads a value of key_fields.
[[nodiscard]] KeyFields parse_key_fields(std::string_view list);
// The property names of a JSON Schema.
[[nodiscard]] std::vector<std::string> schema_fields(JsonValue schema);
// A JSON array for the action `discover`.
[[nodiscard]] std::string describe_streams(const std::vector<Stream>& streams);

}  // namespace sluice::taps
