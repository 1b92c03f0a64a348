// SPDX-License-Identifier: Apache-2.0
// The elements of a line. Each function throws RecordError for a value that the server would not store unchanged.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

namespace sluice::influxdb_sink {

enum class NameKind : std::uint8_t { kMeasurement, kKey, kTagValue };
enum class NumberKind : std::uint8_t { kFloat, kInteger, kUnsigned };

// Whether the server refuses or drops a field or tag with this name.
[[nodiscard]] bool is_reserved_key(std::string_view name);
void append_name(NameKind kind, std::string_view name, std::string& out);
// Appends ",key=value".
void append_tag(std::string_view key, std::string_view value, std::string& out);
// Appends "key=value" for a value that is not null.
void append_field(std::string_view key, JsonValue member, NumberKind numbers, std::string& out);

}  // namespace sluice::influxdb_sink
