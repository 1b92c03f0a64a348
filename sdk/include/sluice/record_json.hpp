// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include <sluice/record.hpp>

namespace sluice {

// Appends the record with all that the log knows of it as one JSON object without line breaks, as docs/reference/events.md says. Field
// `id` is the dedup key: the same for every attempt at the record. [any thread]
void append_record_json(const Batch& batch, const Record& record, std::string& out);

// With `nested_payload`, a valid payload of format json, or a text or raw payload that holds a JSON object or array, is written as JSON
// instead of as a string. Numbers keep their exact text.
void append_record_json(const Batch& batch, const Record& record, bool nested_payload, std::string& out);

// Appends the record's payload as one JSON value without line breaks. Text that is not JSON becomes {"message": ...}. A tombstone and a
// binary payload have no such form, so they are written as by append_record_json(). [any thread]
void append_event_json(const Batch& batch, const Record& record, std::string& out);

// Whether the text is one JSON value in UTF-8. It builds no document. [any thread]
[[nodiscard]] bool is_valid_json(std::string_view text, std::size_t depth_max);

// "raw", "json", "text", …; a format that this SDK does not know is "format-<number>".
[[nodiscard]] std::string format_name(Format format);

}  // namespace sluice
