// SPDX-License-Identifier: Apache-2.0
// Finds a log line's own time, and keeps its origin beside its fields. docs/reference/events.md specifies the rules.
#pragma once

#include <optional>
#include <string_view>

#include "codec/value/value.hpp"
#include "core/entry/record.hpp"

namespace sluice::transform {

inline constexpr std::string_view kFilePathHeader = "file.path";

// True for a path such as app.log, app.log.1.gz or worker.out, and for any path below /var/log.
[[nodiscard]] bool is_log_path(std::string_view path);

// The first RFC 3339 time after 1970-01-01T00:00:00Z in the fields `@timestamp`, `timestamp`, `time` and `ts`.
[[nodiscard]] std::optional<TimestampUs> time_of_line(const Value& object);

// Finds a field in any letter case, because SQL columns ignore it.
[[nodiscard]] const Value* find_in_any_case(const Value& object, std::string_view name);

// Adds the field. If the object has another value under that name, the added name gets the prefix `origin_`.
void add_beside(Value& object, Field field, Arena& arena);

// The top-level fields of a JSON object, found without decoding or validating its values. A string stays escaped, and any other value is
// null. Returns nothing unless a brace closes the first bracket at the last byte.
[[nodiscard]] std::optional<Value> outline_of_object(std::string_view json, Arena& arena);

}  // namespace sluice::transform
