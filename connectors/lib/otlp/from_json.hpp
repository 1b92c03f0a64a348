// SPDX-License-Identifier: Apache-2.0
// JSON as Protobuf. Everything appends to `out`, and throws RecordError for a value of the wrong type. Pure. [any thread]
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

#include "schema.hpp"

namespace sluice::otlp {

// Reads OTLP/JSON. It ignores unknown and null members, and also takes the names of the .proto files.
void encode_otlp_json(const Message& type, JsonValue object, std::string& out);

// The reverse of write_event_members.
void encode_event_members(const Message& type, JsonValue event, std::string& out);

// These write the field `number`, from any JSON value. A number beyond OTLP's range becomes a string.
void encode_any_value(std::uint32_t number, JsonValue value, std::string& out);
void encode_attribute(std::uint32_t number, JsonValue member, std::string& out);

[[nodiscard]] std::optional<std::string> decode_hex(std::string_view text);

}  // namespace sluice::otlp
