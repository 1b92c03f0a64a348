// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/json_document.hpp>
#include <sluice/record.hpp>

namespace sluice::otlp_sink {

// Encodes a record that did not come from OTLP as a LogRecord. `event` is the payload if that is a JSON object, and otherwise missing.
// The member `message` becomes the body, and the others become attributes. A level and valid trace and span IDs also fill their fields.
[[nodiscard]] std::string encode_log_record(const Record& record, JsonValue event);

}  // namespace sluice::otlp_sink
