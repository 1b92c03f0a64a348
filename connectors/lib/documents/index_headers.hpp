// SPDX-License-Identifier: Apache-2.0
// The record headers of elasticsearch_source, which elasticsearch_sink reads, and the layout of a mapping.
#pragma once

#include <cstddef>
#include <string_view>

#include <sluice/json_document.hpp>

namespace sluice::documents {

// The document's index. In a record with this header, the fields `_id`, `_index` and `_routing` are the document's metadata.
inline constexpr std::string_view kIndexHeader = "elasticsearch.index";
// The custom routing of a document that is not sent as a row.
inline constexpr std::string_view kRoutingHeader = "elasticsearch.routing";
// A `properties` object with the mappings of the document's fields. A mapping is valid while its column is described as `other`, which
// ends when a transform writes the column.
inline constexpr std::string_view kMappingHeader = "elasticsearch.mapping";

// The mapping of a field of `parent`. Follows the dots of `name`, as the server does.
[[nodiscard]] inline JsonValue find_field(JsonValue parent, std::string_view name) {
  const JsonValue field = parent["properties"][name];
  const std::size_t dot = name.find('.');
  if (field.exists() || !parent.exists() || dot == std::string_view::npos) return field;
  return find_field(parent["properties"][name.substr(0, dot)], name.substr(dot + 1));
}

}  // namespace sluice::documents
