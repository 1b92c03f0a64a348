// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/json_schema.hpp"

namespace sluice::format {
namespace {

class UnvalidatedJsonSchema final : public Schema {
 public:
  explicit UnvalidatedJsonSchema(std::string text) : text_(std::move(text)) {}

  Value decode(std::string_view payload, Arena& arena) override { return from_json(payload, arena); }
  void encode(const Value& value, std::string& out) override { out += to_json(value); }
  [[nodiscard]] std::string registry_text() const override { return text_; }

 private:
  std::string text_;
};

}  // namespace

std::unique_ptr<Schema> parse_json_schema(const SchemaTexts& texts) {
  Arena arena;
  const Value root = from_json(texts.back().text, arena);
  if (!root.is(Kind::kObject) && !root.is(Kind::kBool)) throw FormatError("a JSON Schema must be an object or a boolean");
  return std::make_unique<UnvalidatedJsonSchema>(texts.back().text);
}

}  // namespace sluice::format
