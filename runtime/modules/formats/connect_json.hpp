// SPDX-License-Identifier: Apache-2.0
// Reads the {schema, payload} documents of Kafka Connect's JsonConverter.
//
// A document fails if it has no `schema` field, or a value of the wrong type. With a null `schema`, the payload passes unconverted. A map
// without string keys stays an array of [key, value] pairs. Decimals may be base64 or numbers. Geometries and MySQL's vectors become text
// that the source database accepts, such as hexadecimal WKB, and IsoDate, IsoTime and IsoTimestamp lose their Z. A Debezium key without a
// schema is converted with the types of the event's row.
#pragma once

#include "codec/value/schema.hpp"
#include "runtime/transform/codec.hpp"

namespace sluice::format {

// Returns the payload with its logical types converted. The value points into `arena`. Throws FormatError.
[[nodiscard]] Value decode_connect_json(std::string_view document, Arena& arena);
[[nodiscard]] std::unique_ptr<transform::Codec> make_connect_json_codec(transform::Options& options, transform::Direction direction);

}  // namespace sluice::format
