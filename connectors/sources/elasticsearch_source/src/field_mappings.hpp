// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/json_document.hpp>

namespace sluice::elasticsearch_source {

// The value of documents::kMappingHeader: the part of an index's `mapping` that this `_source` uses.
[[nodiscard]] std::string field_mappings(JsonValue mapping, JsonValue source);

}  // namespace sluice::elasticsearch_source
