// SPDX-License-Identifier: Apache-2.0
// Avro's binary encoding. Everything here throws FormatError.
#pragma once

#include "codec/binary/avro/types.hpp"

namespace sluice::format {

enum class AvroUnions : std::uint8_t {
  kPlain,       // the branch's value; an ambiguous value cannot be encoded
  kNamed,       // {"branch name": value}, or null
  kFirstMatch,  // like kPlain, but an ambiguous value takes the first branch that fits
};

struct AvroOptions {
  AvroUnions unions = AvroUnions::kPlain;
  bool ignore_unknown_fields = false;  // on output
  bool connect_types = false;          // on input
};

// Reads a datum that was written as `writer` and resolves it to `reader`, which may be the same type.
[[nodiscard]] Value decode_avro(const AvroType& writer, const AvroType& reader, std::string_view payload, Arena& arena,
                                const AvroOptions& options = {});
// Reads one datum from the front of `input` and removes its bytes. The value may point into those bytes, the arena and `reader`.
[[nodiscard]] Value take_avro(const AvroType& writer, const AvroType& reader, std::string_view& input, Arena& arena,
                              const AvroOptions& options = {});
void encode_avro(const AvroType& type, const Value& value, const AvroOptions& options, std::string& out);
// The field must have a default.
[[nodiscard]] std::string encode_avro_default(const AvroField& field);
// Checks the rules of the specification that reading a datum does not depend on: names, defaults and distinct branches.
// A schema that comes with its data, from a registry or a container file, is not held to them.
void validate_avro(const AvroTypes& types);
// The same for one type, without the defaults of its fields.
void validate_avro_names(const AvroType& type);

class AvroSchema final : public Schema {
 public:
  // `reader` may be null.
  AvroSchema(const SchemaTexts& texts, std::shared_ptr<const AvroTypes> reader, AvroOptions options)
      : types_(texts), reader_(std::move(reader)), text_(texts.back().text), options_(options) {}

  Value decode(std::string_view payload, Arena& arena) override {
    return decode_avro(types_.root(), reader_ ? reader_->root() : types_.root(), payload, arena, options_);
  }
  void encode(const Value& value, std::string& out) override { encode_avro(types_.root(), value, options_, out); }
  [[nodiscard]] std::string registry_text() const override { return text_; }

 private:
  AvroTypes types_;
  std::shared_ptr<const AvroTypes> reader_;
  std::string text_;
  AvroOptions options_;
};

}  // namespace sluice::format
