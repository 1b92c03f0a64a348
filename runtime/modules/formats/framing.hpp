// SPDX-License-Identifier: Apache-2.0
// Confluent's wire format: a zero byte and a big-endian 32-bit id, or the byte 1 and a 16-byte GUID. It is at the front of the payload
// or in a record header. Protobuf's message indexes follow it in the same place.
//
// The header is __value_schema_id or __key_schema_id, and is removed after decoding.
#pragma once

#include "runtime/modules/formats/registry.hpp"

namespace sluice::format {

struct Frame {
  SchemaId id{};
  std::string_view body{};  // starts with the message indexes, if the format has them
};

// `header` is empty if the record has none; otherwise it takes precedence. The body points into `payload` or `arena`. Throws FormatError.
[[nodiscard]] Frame read_frame(std::string_view header, std::string_view payload, bool has_indexes, Arena& arena);
void append_frame(std::uint32_t id, std::string& out);

// Confluent's serializers write a datum of the Avro schema "bytes" without its length. Returns `avro` itself for any other schema.
[[nodiscard]] std::unique_ptr<Schema> with_confluent_bytes(std::unique_ptr<Schema> avro);

}  // namespace sluice::format
