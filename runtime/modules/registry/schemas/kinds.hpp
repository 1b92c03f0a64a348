// SPDX-License-Identifier: Apache-2.0
// The parser of each schema type. They throw format::FormatError.
#pragma once

#include "codec/value/schema.hpp"
#include "runtime/modules/registry/schemas/schemas.hpp"

namespace sluice::registry::schemas {

using format::FormatError;
using transform::Arena;
using transform::Kind;
using transform::Value;

// Every type or field repeats the name of its scope, so memory grows with the product of this and their number.
inline constexpr std::size_t kQualifiedNameBytesMax = 1024;

struct Source {
  const std::string& text;
  const std::vector<Dependency>& dependencies;
  bool normalize;
  Origin origin;
};

[[nodiscard]] std::shared_ptr<const Schema> parse_avro(const Source& source);
[[nodiscard]] std::shared_ptr<const Schema> parse_protobuf(const Source& source);
[[nodiscard]] std::shared_ptr<const Schema> parse_json_schema(const Source& source);

// Sorts the keys of every object in place.
void sort_json_keys(const Value& value);

}  // namespace sluice::registry::schemas
