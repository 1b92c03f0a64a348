// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "codec/value/schema.hpp"

namespace sluice::format {

struct ProtobufOptions {
  std::string message{};  // may be empty if the schema has one message, or if payloads are only decoded and are framed
  bool framed = false;    // payloads start with the registry's message indexes
  bool encodes = false;
  bool ignore_unknown_fields = false;
  bool connect_types = false;  // on input
};

// Reads a .proto file, whose imports are relative to its directory, or a descriptor set. Both functions throw FormatError.
[[nodiscard]] std::unique_ptr<Schema> load_protobuf_schema(const std::filesystem::path& file, const ProtobufOptions& options);
[[nodiscard]] std::unique_ptr<Schema> parse_protobuf_schema(const SchemaTexts& texts, const ProtobufOptions& options);

}  // namespace sluice::format
