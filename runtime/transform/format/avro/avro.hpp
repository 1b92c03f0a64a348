// SPDX-License-Identifier: Apache-2.0
// Avro's binary encoding. Everything here throws FormatError.
#pragma once

#include "runtime/transform/format/avro/types.hpp"

namespace sluice::format {

// Reads a datum that was written as `writer` and resolves it to `reader`, which may be the same type.
[[nodiscard]] Value decode_avro(const AvroType& writer, const AvroType& reader, std::string_view payload, Arena& arena);
// Reads one datum from the front of `input` and removes its bytes. The value may point into those bytes, the arena and `reader`.
[[nodiscard]] Value take_avro(const AvroType& writer, const AvroType& reader, std::string_view& input, Arena& arena);
void encode_avro(const AvroType& type, const Value& value, bool ignore_unknown_fields, std::string& out);
// The field must have a default.
[[nodiscard]] std::string encode_avro_default(const AvroField& field);

class AvroSchema final : public Schema {
 public:
  // `reader` may be null.
  AvroSchema(const SchemaTexts& texts, std::shared_ptr<const AvroTypes> reader, bool ignore_unknown_fields)
      : types_(texts), reader_(std::move(reader)), text_(texts.back().text), ignore_unknown_fields_(ignore_unknown_fields) {}

  Value decode(std::string_view payload, Arena& arena) override {
    return decode_avro(types_.root(), reader_ ? reader_->root() : types_.root(), payload, arena);
  }
  void encode(const Value& value, std::string& out) override { encode_avro(types_.root(), value, ignore_unknown_fields_, out); }
  [[nodiscard]] std::string registry_text() const override { return text_; }

 private:
  AvroTypes types_;
  std::shared_ptr<const AvroTypes> reader_;
  std::string text_;
  bool ignore_unknown_fields_;
};

}  // namespace sluice::format
