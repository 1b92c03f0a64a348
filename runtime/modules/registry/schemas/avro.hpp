// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "codec/binary/avro/types.hpp"
#include "runtime/modules/registry/schemas/kinds.hpp"

namespace sluice::registry::schemas {

using format::AvroKind;
using format::AvroType;

[[nodiscard]] inline std::string_view avro_namespace(std::string_view full_name) {
  return full_name.contains('.') ? full_name.substr(0, full_name.rfind('.')) : std::string_view();
}
// The full names of a named type's aliases.
[[nodiscard]] std::vector<std::string> avro_aliases(const AvroType& type);
// The rules of schema resolution, as in SchemaCompatibility of Avro's Java library.
[[nodiscard]] std::vector<std::string> compare_avro(const AvroType& reader, const AvroType& writer);

}  // namespace sluice::registry::schemas
