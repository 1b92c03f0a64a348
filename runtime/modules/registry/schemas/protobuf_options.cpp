// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/schemas/protobuf_options.hpp"

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/text_format.h>

#include <algorithm>

#include <sluice/utf8.hpp>

namespace sluice::registry::schemas {
namespace {

constexpr int kOptionDepthMax = 16;

std::vector<std::string> proto_option_values(const pb::Message& message, const pb::FieldDescriptor& field);

std::string proto_option_block(char open, const std::vector<std::string>& items, char close) {
  return fmt::format("{}\n{}{}", open, indent_proto(fmt::format("{}", fmt::join(items, ",\n"))), close);
}

std::string proto_option_message(const pb::Message& message) {
  std::vector<const pb::FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  std::vector<std::string> items;
  std::size_t bytes = 0;
  for (const pb::FieldDescriptor* field : fields) {
    const std::vector<std::string> values = proto_option_values(message, *field);
    std::string name = field->type() == pb::FieldDescriptor::TYPE_GROUP ? field->message_type()->name() : field->name();
    if (field->is_extension()) name = "[" + field->full_name() + "]";
    items.push_back(name + ": " + (field->is_repeated() ? proto_option_block('[', values, ']') : values.front()));
    check_printed_size(bytes += items.back().size());
  }
  return proto_option_block('{', items, '}');
}

std::vector<std::string> proto_option_values(const pb::Message& message, const pb::FieldDescriptor& field) {
  const pb::Reflection& reflection = *message.GetReflection();
  const bool repeated = field.is_repeated();
  std::vector<std::string> values(repeated ? static_cast<std::size_t>(reflection.FieldSize(message, &field)) : 1);
  std::size_t bytes = 0;
  for (int i = 0; std::string & value : values) {
    if (field.cpp_type() == pb::FieldDescriptor::CPPTYPE_MESSAGE) {
      value = proto_option_message(repeated ? reflection.GetRepeatedMessage(message, &field, i) : reflection.GetMessage(message, &field));
    } else if (field.cpp_type() == pb::FieldDescriptor::CPPTYPE_STRING) {
      value = quote_proto(repeated ? reflection.GetRepeatedString(message, &field, i) : reflection.GetString(message, &field));
    } else {
      pb::TextFormat::PrintFieldValueToString(message, &field, repeated ? i : -1, &value);
    }
    check_printed_size(bytes += value.size());
    ++i;
  }
  if (field.is_map()) std::ranges::sort(values);
  return values;
}

}  // namespace

void check_printed_size(std::size_t bytes) {
  if (bytes > format::kSchemaBytesMax / 2) throw FormatError("the formatted schema is larger than the limit of 8 MiB");
}

std::string quote_proto(std::string_view text) {
  const bool is_text = is_utf8(text);
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (const std::size_t special = std::string_view("\"\\\n\r\t").find(c); special != std::string_view::npos) {
      out.append(1, '\\').append(1, "\"\\nrt"[special]);
    } else if (byte < 0x20 || byte == 0x7F || (byte > 0x7F && !is_text)) {
      out += fmt::format("\\{:03o}", byte);
    } else {
      out += c;
    }
  }
  return out + '"';
}

std::string indent_proto(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    out.append(end > 0 ? "  " : "").append(text.substr(0, end)).push_back('\n');
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return out;
}

std::vector<std::string> ProtoOptionPrinter::print(const pb::Message& options) {
  const std::string bytes = options.SerializePartialAsString();
  if (bytes.empty()) return {};
  // Custom options are unknown fields until they are parsed with the pool's own copy of descriptor.proto.
  const pb::Descriptor* const own = pool_.FindMessageTypeByName(options.GetDescriptor()->full_name());
  const std::unique_ptr<pb::Message> parsed(own != nullptr ? factory_.GetPrototype(own)->New() : options.New());
  pb::io::CodedInputStream input(reinterpret_cast<const std::uint8_t*>(bytes.data()), static_cast<int>(bytes.size()));
  input.SetRecursionLimit(kOptionDepthMax);
  if (own != nullptr) input.SetExtensionRegistry(&pool_, &factory_);
  if (!parsed->ParsePartialFromCodedStream(&input))
    throw FormatError(fmt::format("an option is malformed, or nested deeper than the limit of {} levels", kOptionDepthMax));
  std::vector<const pb::FieldDescriptor*> fields;
  parsed->GetReflection()->ListFields(*parsed, &fields);
  std::vector<std::string> out;
  for (const pb::FieldDescriptor* field : fields) {
    const std::string name = field->is_extension() ? "(" + field->full_name() + ")" : field->name();
    for (const std::string& value : proto_option_values(*parsed, *field)) {
      out.push_back(fmt::format("{} = {}", name, value));
      check_printed_size(printed_bytes_ += out.back().size());
    }
  }
  return out;
}

}  // namespace sluice::registry::schemas
