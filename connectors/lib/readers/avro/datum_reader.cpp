// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/avro/datum_reader.hpp"

#include "runtime/transform/format/avro/avro.hpp"

namespace sluice::readers {

struct DatumReader::Parts {
  explicit Parts(std::string_view schema) : types(format::SchemaTexts{{.name = "avro.schema", .text = std::string(schema)}}) {}

  format::AvroTypes types;
  format::Arena arena;
};

DatumReader::DatumReader(std::string_view schema) : parts_(std::make_unique<Parts>(schema)) {}

DatumReader::~DatumReader() = default;

std::string DatumReader::take_json(std::string_view& input) {
  parts_->arena.reset();
  return format::to_json(format::take_avro(parts_->types.root(), parts_->types.root(), input, parts_->arena));
}

}  // namespace sluice::readers
