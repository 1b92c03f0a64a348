// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "codec/value/schema.hpp"

namespace sluice::format {

// `text` is an .fbs file, named by its path so that includes are found. An empty `root_type` keeps the file's. Throws FormatError.
[[nodiscard]] std::unique_ptr<Schema> parse_flatbuffers_schema(SchemaText text, std::string root_type, bool ignore_unknown_fields);

}  // namespace sluice::format
