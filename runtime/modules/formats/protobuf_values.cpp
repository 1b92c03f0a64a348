// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/protobuf_values.hpp"

#include <algorithm>
#include <array>

namespace sluice::format {
namespace {

struct SpecialProto {
  std::string_view name;
  ProtoForm form;
  std::string_view fields;  // as in signature_of()
};
constexpr auto kSpecialProtos = std::to_array<SpecialProto>({
    {"google.protobuf.Any", ProtoForm::kAny, "string type_url;bytes value;"},
    {"google.protobuf.Timestamp", ProtoForm::kTimestamp, "int64 seconds;int32 nanos;"},
    {"google.protobuf.Duration", ProtoForm::kDuration, "int64 seconds;int32 nanos;"},
    {"google.protobuf.FieldMask", ProtoForm::kFieldMask, "repeated string paths;"},
    {"google.protobuf.Value", ProtoForm::kValue,
     "enum null_value;double number_value;string string_value;bool bool_value;message struct_value;message list_value;"},
    {"google.protobuf.Struct", ProtoForm::kSingleField, "repeated message fields;"},
    {"google.protobuf.ListValue", ProtoForm::kSingleField, "repeated message values;"},
    {"google.protobuf.DoubleValue", ProtoForm::kSingleField, "double value;"},
    {"google.protobuf.FloatValue", ProtoForm::kSingleField, "float value;"},
    {"google.protobuf.Int64Value", ProtoForm::kSingleField, "int64 value;"},
    {"google.protobuf.UInt64Value", ProtoForm::kSingleField, "uint64 value;"},
    {"google.protobuf.Int32Value", ProtoForm::kSingleField, "int32 value;"},
    {"google.protobuf.UInt32Value", ProtoForm::kSingleField, "uint32 value;"},
    {"google.protobuf.BoolValue", ProtoForm::kSingleField, "bool value;"},
    {"google.protobuf.StringValue", ProtoForm::kSingleField, "string value;"},
    {"google.protobuf.BytesValue", ProtoForm::kSingleField, "bytes value;"},
    {"confluent.type.Decimal", ProtoForm::kDecimal, "bytes value;uint32 precision;int32 scale;"},
    {"VariableScaleDecimal", ProtoForm::kDecimal, "int32 scale;bytes value;"},
    {"google.type.Date", ProtoForm::kDate, "int32 year;int32 month;int32 day;"},
    {"google.type.TimeOfDay", ProtoForm::kTimeOfDay, "int32 hours;int32 minutes;int32 seconds;int32 nanos;"},
});

std::string signature_of(const pb::Descriptor& type) {
  std::string text;
  for (int i = 0; i < type.field_count(); ++i) {
    const pb::FieldDescriptor& field = *type.field(i);
    text.append(field.is_repeated() ? "repeated " : "").append(field.type_name()).append(" ").append(field.name()).append(";");
  }
  return text;
}

}  // namespace

ProtoForm proto_form(const pb::Descriptor& type) {
  // Debezium declares its decimal inside each schema.
  const std::string_view name = type.name() == "VariableScaleDecimal" ? type.name() : type.full_name();
  const auto* const found = std::ranges::find(kSpecialProtos, name, &SpecialProto::name);
  return found != kSpecialProtos.end() && found->fields == signature_of(type) ? found->form : ProtoForm::kObject;
}

std::unique_ptr<pb::Message> new_any_content(const pb::Message& any, std::string_view url) {
  const pb::Descriptor* const type =
      any.GetDescriptor()->file()->pool()->FindMessageTypeByName(std::string(url.substr(url.rfind('/') + 1)));
  return std::unique_ptr<pb::Message>(type != nullptr ? any.GetReflection()->GetMessageFactory()->GetPrototype(type)->New() : nullptr);
}

void append_protobuf(const pb::Message& message, std::string& out) {
  if (!message.IsInitialized()) throw FormatError("a required field is missing: " + message.InitializationErrorString().substr(0, 200));
  if (message.ByteSizeLong() > transform::kWorkBytesMax || !message.AppendPartialToString(&out))
    throw FormatError("the encoded record is larger than the limit of 256 MiB");
}

}  // namespace sluice::format
