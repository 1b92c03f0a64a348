// SPDX-License-Identifier: Apache-2.0
// Describes decoded payloads for columnar sinks, in the type syntax of docs/reference/column-types.md.
#pragma once

#include <string>

#include "codec/binary/avro/avro.hpp"
#include "codec/binary/avro/avro_columns.hpp"

namespace google::protobuf {
class Descriptor;
}

namespace sluice::format {

// Like avro_column_types().
[[nodiscard]] std::string protobuf_column_types(const google::protobuf::Descriptor& type, bool connect_types);

// An Avro schema that also answers column_types().
class DescribedAvroSchema final : public Schema {
 public:
  DescribedAvroSchema(const SchemaTexts& texts, const std::shared_ptr<const AvroTypes>& reader, AvroOptions options)
      : avro_(texts, reader, options),
        types_(reader ? avro_column_types(reader->root(), options) : avro_column_types(AvroTypes(texts).root(), options)) {}

  Value decode(std::string_view payload, Arena& arena) override { return avro_.decode(payload, arena); }
  void encode(const Value& value, std::string& out) override { avro_.encode(value, out); }
  [[nodiscard]] std::string registry_text() const override { return avro_.registry_text(); }
  [[nodiscard]] std::string_view column_types() override { return types_; }

 private:
  AvroSchema avro_;
  std::string types_;
};

}  // namespace sluice::format
