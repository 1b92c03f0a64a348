// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>

namespace sluice::elasticsearch_sink {

// Returns the mapping that the first matching template gives the field at `path`. The server would select it by the first value, and so
// take text for a date. `detected` is the column's match_mapping_type, and `type` its default mapping.
// Returns "" if only the server can apply the template, and nothing if none matches.
[[nodiscard]] std::optional<std::string> apply_dynamic_templates(JsonValue templates, const std::string& path, std::string_view detected,
                                                                 std::string_view type);

}  // namespace sluice::elasticsearch_sink
