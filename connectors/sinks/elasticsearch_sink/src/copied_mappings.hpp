// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "typed_indexes.hpp"

namespace sluice::elasticsearch_sink {

// The first source mapping's type for each field, by the index's name and the field's path.
using CopiedTypes = std::map<std::string, std::string>;

// Maps the fields that `index` lacks as the source's index does, unless its owner has closed the mapping or has dynamic templates.
// `mappings` is the value of documents::kMappingHeader. A mapping that the server rejects is reported, and the field's type is inferred.
void copy_missing_mappings(TypedIndexes& typed, const Context& context, const std::string& index, const TableSchema& table,
                           std::string_view mappings, CopiedTypes& types);

}  // namespace sluice::elasticsearch_sink
