// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "codec/value/schema.hpp"

namespace sluice::format {

// Reads and writes JSON documents. It does not validate them: the schema's text is only registered. Throws FormatError.
[[nodiscard]] std::unique_ptr<Schema> parse_json_schema(const SchemaTexts& texts);

}  // namespace sluice::format
