// SPDX-License-Identifier: Apache-2.0
// Protobuf as JSON. Text that is not UTF-8 gets U+FFFD. Both throw RecordError for malformed bytes. Pure. [any thread]
#pragma once

#include <string>
#include <string_view>

#include <sluice/json_writer.hpp>

#include "message_view.hpp"

namespace sluice::otlp {

// OTLP/JSON, which has no place for unknown fields.
[[nodiscard]] std::string to_otlp_json(const Message& type, std::string_view bytes);

// Writes the members that an event gets from this message, without its children, into the open object.
void write_event_members(const MessageView& message, JsonWriter& json);

void write_text(std::string_view bytes, JsonWriter& json);

}  // namespace sluice::otlp
