// SPDX-License-Identifier: Apache-2.0
// Parsing, identity and compatibility of the schemas that the registry stores. The functions are pure and thread-safe.
//
// Like Confluent's registry, a check accepts these changes in the reader's JSON Schema: `format` may differ, a property with a `default`
// may become required (except inside `not` and `if`), a `oneOf` may gain an overlapping branch, and `type` may differ where both schemas
// have "connect.type": "bytes".
//
// If the reader's Avro union has a branch with the same full name as the writer's type, that branch must be able to read the type. A
// Protobuf schema that is sent as a base64 descriptor loses options that its imports do not declare.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.hpp"

namespace sluice::registry::schemas {

enum class Type : std::uint8_t { avro, protobuf, json };

// A schema that another one refers to. `name` is the Avro type name, the Protobuf import path or the JSON Schema $ref.
struct Dependency {
  std::string name;
  std::string text;
};

// Registries have accepted schemas that break some rules, such as an Avro default of the wrong type. Those rules apply only to a
// submitted schema, so that a stored or imported one stays usable.
enum class Origin : std::uint8_t { submitted, stored };

class Schema {
 public:
  virtual ~Schema() = default;

  // The text that the registry stores and returns. Parsing it again gives the same text and identity.
  [[nodiscard]] virtual std::string text() const = 0;
  // Equal for two schemas of one type that share an id, given equal references. It is never stored.
  [[nodiscard]] virtual std::string identity() const = 0;
  // The response to `format=serialized`: a base64 FileDescriptorProto for Protobuf, and text() for the other types.
  [[nodiscard]] virtual std::string serialized() const = 0;
  // The reasons why this schema cannot read data written with `writer`, which has the same type. Empty if it can.
  [[nodiscard]] virtual std::vector<std::string> cannot_read(const Schema& writer) const = 0;
};

// `dependencies` holds the direct and indirect references, each after those that it needs. Protobuf is text or base64.
// `normalize` is the API's parameter of that name. The error's message says why the schema is invalid.
Result<std::shared_ptr<const Schema>> parse(Type type, const std::string& text, const std::vector<Dependency>& dependencies, bool normalize,
                                            Origin origin = Origin::submitted);

}  // namespace sluice::registry::schemas
