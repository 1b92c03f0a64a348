// SPDX-License-Identifier: Apache-2.0
// Reads the {schema, payload} documents of Kafka Connect's JsonConverter.
#pragma once

#include "codec/value/schema.hpp"
#include "runtime/transform/codec.hpp"

namespace sluice::format {

// Returns the payload with its logical types converted. The value points into `arena`. Throws FormatError.
[[nodiscard]] Value decode_connect_json(std::string_view document, Arena& arena);
[[nodiscard]] std::unique_ptr<transform::Codec> make_connect_json_codec(transform::Options& options, transform::Direction direction);

}  // namespace sluice::format
