// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/row_schema.hpp"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>

#include <algorithm>

namespace sluice::format {
namespace {

// FNV-1a. The sinks store the result, so it must not change between releases.
std::string row_checksum(std::string_view description) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char c : description) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return fmt::format("{:x}", hash);
}

// A type's description is the same with and without a union with null, and as a name or as an object.
void describe_avro_type(const Value& type, std::string& out) {
  if (!type.is_container()) {
    if (type.text() != "null") out += to_json(type);
    return;
  }
  for (const Value& item : type.items()) describe_avro_type(item, out);
  for (const transform::Field& field : type.fields()) {
    if (field.name == "default" || field.name == "connect.default" || field.name == "doc" || field.name == "connect.doc") continue;
    if (field.name != "type") out += field.name;
    if (field.name == "name") {
      out += to_json(field.value);
    } else {
      describe_avro_type(field.value, out);
    }
  }
}

std::string avro_row_schema(const SchemaTexts& texts) {
  Arena arena;
  const std::span<Value> fields = member(from_json(texts.back().text, arena), "fields").items();
  const auto type_of = [&](std::string_view name) {
    const auto found = std::ranges::find(fields, name, [](const Value& field) { return member(field, "name").text(); });
    return found == fields.end() ? Value() : member(*found, "type");
  };
  if (type_of("op").is(Kind::kNull) || type_of("source").is(Kind::kNull) || type_of("after").is(Kind::kNull)) return "";
  // The first of the two defines the row, unless a referenced schema does.
  std::string description;
  describe_avro_type(type_of("before"), description);
  describe_avro_type(type_of("after"), description);
  for (const SchemaText& referenced : std::span(texts).first(texts.size() - 1)) {
    const Value type = from_json(referenced.text, arena);
    if (member(type, "name").text() != "Source") describe_avro_type(type, description);
  }
  return row_checksum(description);
}

class EnvelopeSchema final : public Schema, public transform::RowSchemaReader {
 public:
  EnvelopeSchema(std::unique_ptr<Schema> avro, std::string checksum) : avro_(std::move(avro)), row_{.checksum = std::move(checksum)} {}

  Value decode(std::string_view payload, Arena& arena) override { return avro_->decode(payload, arena); }
  void encode(const Value& value, std::string& out) override { avro_->encode(value, out); }
  [[nodiscard]] std::string registry_text() const override { return avro_->registry_text(); }
  [[nodiscard]] std::string_view column_types() override { return avro_->column_types(); }
  [[nodiscard]] const transform::RowSchema* row_schema() override { return &row_; }

 private:
  std::unique_ptr<Schema> avro_;
  transform::RowSchema row_;
};

// Debezium's default time types become plain int64 fields, whose unit depends on the column's precision.
std::string first_untyped_integer(const google::protobuf::Descriptor& row) {
  std::string name;
  for (int i = 0; i < row.field_count(); ++i) {
    const google::protobuf::FieldDescriptor& field = *row.field(i);
    const std::string type = field.message_type() != nullptr ? field.message_type()->full_name() : field.type_name();
    // Only time.precision.mode = connect produces these, and it writes no time as an integer.
    if (type == "google.protobuf.Timestamp" || type == "google.type.Date" || type == "google.type.TimeOfDay") return "";
    if (name.empty() && (type == "int64" || type == "google.protobuf.Int64Value")) name = field.name();
  }
  return name;
}

}  // namespace

std::unique_ptr<Schema> with_row_schema(std::unique_ptr<Schema> avro, const SchemaTexts& writer) {
  std::string checksum = avro_row_schema(writer);
  if (checksum.empty()) return avro;
  return std::make_unique<EnvelopeSchema>(std::move(avro), std::move(checksum));
}

transform::RowSchema protobuf_row_schema(const google::protobuf::Descriptor& type) {
  const auto* const after = type.FindFieldByName("after");
  if (after == nullptr || after->message_type() == nullptr || type.FindFieldByName("op") == nullptr ||
      type.FindFieldByName("source") == nullptr)
    return {};
  // The text has the fields' options, which hold a decimal's scale.
  return {row_checksum(after->message_type()->DebugString()), first_untyped_integer(*after->message_type())};
}

}  // namespace sluice::format
