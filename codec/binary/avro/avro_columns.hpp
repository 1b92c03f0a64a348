// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "codec/binary/avro/avro.hpp"

namespace sluice::format {

// Describes decoded payloads in the type syntax of docs/reference/column-types.md. Returns an empty text if the payload is not an object
// of fields. Recursive and very large parts become `json`.
[[nodiscard]] std::string avro_column_types(const AvroType& type, const AvroOptions& options);

}  // namespace sluice::format
