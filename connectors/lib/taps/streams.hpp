// SPDX-License-Identifier: Apache-2.0
// The streams of a catalog, and the settings that refer to them.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/taps/settings.hpp"

namespace sluice::taps {

// The path of each field of a key.
using KeyFields = std::vector<std::vector<std::string>>;

using FieldNames = std::set<std::string, std::less<>>;

// Which rows a run reads if the stream has no position of its own.
enum class Extent : std::uint8_t {
  kChanges,     // an absent row may still exist
  kPerhapsAll,  // all, unless the stream is the child of a stream that has a position
  kAll,
};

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
  FieldNames excluded = {};     // from exclude_fields

  // Set by Protocol::configure.
  Extent extent = Extent::kChanges;
  bool resumes = false;          // a read of all rows can continue from its position
  bool shares_position = false;  // a run without the stream moves its position too
};

// Applies select and the settings per stream. Throws FatalError if they name a stream or a field that does not exist.
void select_streams(const TapSettings& settings, std::vector<Stream>& streams);
// The streams that a name or pattern matches. A stream with exactly that name hides other matches.
[[nodiscard]] std::vector<Stream*> matching_streams(std::vector<Stream>& streams, const std::string& pattern);
// Applies exclude_fields to a stream that the catalog does not list.
[[nodiscard]] FieldNames excluded_fields(const TapSettings& settings, const std::string& stream);

// Reads a list of fields, each a name or a path.
[[nodiscard]] KeyFields key_fields_of(JsonValue list);
// Reads a value of key_fields.
[[nodiscard]] KeyFields parse_key_fields(std::string_view list);
// The property names of a JSON Schema.
[[nodiscard]] std::vector<std::string> schema_fields(JsonValue schema);
// A JSON array for the action `discover`.
[[nodiscard]] std::string describe_streams(const std::vector<Stream>& streams);

}  // namespace sluice::taps
