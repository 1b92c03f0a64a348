// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/schemas/protobuf.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/base64.hpp>

namespace sluice::registry::schemas {
namespace {

constexpr const char* kMainProtoName = "default";  // as in Confluent's registry
constexpr int kProtoRangesMax = 1000;              // libprotobuf compares each range with every other range and field

void check_proto_ranges(const std::string& name, int ranges) {
  if (ranges > kProtoRangesMax) throw FormatError(fmt::format("{} has more than {} reserved or extension ranges", name, kProtoRangesMax));
}

std::size_t proto_scope_bytes(std::size_t outer, const std::string& name) {
  if (outer + name.size() > kQualifiedNameBytesMax)
    throw FormatError(fmt::format("the full name of {} is longer than the limit of {} bytes", name, kQualifiedNameBytesMax));
  return outer + name.size() + 1;
}

template <typename Scope>
void check_proto_scope(const Scope& scope, const pb::RepeatedPtrField<pb::DescriptorProto>& messages, std::size_t name_bytes) {
  for (const pb::EnumDescriptorProto& type : scope.enum_type()) {
    proto_scope_bytes(name_bytes, type.name());
    check_proto_ranges(type.name(), type.reserved_range_size());
  }
  for (const pb::DescriptorProto& type : messages) {
    check_proto_ranges(type.name(), type.reserved_range_size() + type.extension_range_size());
    check_proto_scope(type, type.nested_type(), proto_scope_bytes(name_bytes, type.name()));
  }
}

// libprotobuf takes quadratic time for the options of one element.
void check_proto_options(const pb::Message& element) {
  constexpr int kOptionsMax = 200;
  const pb::Reflection& reflection = *element.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(element, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    if (field->message_type() == nullptr) continue;
    if (!field->is_repeated()) {
      check_proto_options(reflection.GetMessage(element, field));
    } else if (field->message_type() != pb::UninterpretedOption::descriptor()) {
      for (int i = 0; i < reflection.FieldSize(element, field); ++i) check_proto_options(reflection.GetRepeatedMessage(element, field, i));
    } else if (reflection.FieldSize(element, field) > kOptionsMax) {
      throw FormatError(fmt::format("an element has more than {} options", kOptionsMax));
    }
  }
}

struct ProtoSource {
  pb::FileDescriptorProto file;
  bool is_binary = false;
};

ProtoSource read_proto_source(const std::string& name, const std::string& text) {
  ProtoSource source;
  // No .proto file that declares anything is also base64.
  if (const std::optional<std::string> bytes = text.empty() ? std::nullopt : base64_decode(text)) {
    if (!source.file.ParseFromString(*bytes)) throw FormatError("expected the text of a .proto file, or a FileDescriptorProto in base64");
    source.file.set_name(name);
    source.is_binary = true;
  } else {
    source.file = format::parse_proto_text(name, text);
  }
  source.file.clear_source_code_info();
  check_proto_options(source.file);
  const std::size_t package_bytes = proto_scope_bytes(0, source.file.package());
  check_proto_scope(source.file, source.file.message_type(), package_bytes);
  for (const pb::ServiceDescriptorProto& service : source.file.service()) proto_scope_bytes(package_bytes, service.name());
  return source;
}

// A file with its imports.
class LinkedProto {
 public:
  LinkedProto(const std::string& text, const std::vector<Dependency>& dependencies) {
    const ProtoSource source = read_proto_source(kMainProtoName, text);
    is_binary_ = source.is_binary;
    file_ = &files_.build(kMainProtoName, [&](const std::string& name) -> std::optional<pb::FileDescriptorProto> {
      if (name == kMainProtoName) return source.file;
      const auto found = std::ranges::find(dependencies, name, &Dependency::name);
      if (found == dependencies.end()) return std::nullopt;
      return read_proto_source(name, found->text).file;
    });
    for (int i = 0; i < file_->message_type_count(); ++i) note_message(*file_->message_type(i), source.file.message_type(i));
    for (int i = 0; i < file_->extension_count(); ++i) note_field(*file_->extension(i), source.file.extension(i));
    for (int i = 0; i < file_->service_count(); ++i) {
      for (int j = 0; j < file_->service(i)->method_count(); ++j) {
        const pb::MethodDescriptor& method = *file_->service(i)->method(j);
        note_name(method.full_name(), method.input_type()->full_name(), source.file.service(i).method(j).input_type());
        note_name(method.full_name(), method.output_type()->full_name(), source.file.service(i).method(j).output_type());
      }
    }
  }

  [[nodiscard]] const pb::FileDescriptor& file() const { return *file_; }
  [[nodiscard]] const ProtoSpelling& spelling() const { return spelling_; }

  // Full type names, and `map<K, V>` wherever that keeps the index of every message.
  [[nodiscard]] ProtoSpelling resolved_spelling() const { return {index_shifting_entries_, {}}; }

 private:
  void note_name(const std::string& user, const std::string& type, const std::string& written) {
    spelling_.type_names.try_emplace({user, type}, written);
  }

  void note_field(const pb::FieldDescriptor& field, const pb::FieldDescriptorProto& source) {
    if (field.message_type() != nullptr) note_name(field.full_name(), field.message_type()->full_name(), source.type_name());
    if (field.enum_type() != nullptr) note_name(field.full_name(), field.enum_type()->full_name(), source.type_name());
    if (field.is_extension()) note_name(field.full_name(), field.containing_type()->full_name(), source.extendee());
  }

  void note_message(const pb::Descriptor& type, const pb::DescriptorProto& source) {
    // The parser sets the option of a `map<K, V>` itself, and leaves a written one uninterpreted.
    if (type.options().map_entry() && (is_binary_ || !source.options().map_entry())) spelling_.declared_entries.insert(&type);
    for (int i = 0; i < type.field_count(); ++i) note_field(*type.field(i), source.field(i));
    for (int i = 0; i < type.extension_count(); ++i) note_field(*type.extension(i), source.extension(i));
    bool precedes_message = false;
    for (int i = type.nested_type_count() - 1; i >= 0; --i) {
      const pb::Descriptor& nested = *type.nested_type(i);
      note_message(nested, source.nested_type(i));
      if (precedes_message && spelling_.declared_entries.contains(&nested)) index_shifting_entries_.insert(&nested);
      const bool is_group = format::is_proto_group(nested);
      if (precedes_message && is_group && is_binary_) {
        throw FormatError(
            fmt::format("the group {} precedes a nested message, whose index would change; declare the message first", nested.full_name()));
      }
      precedes_message = precedes_message || (!is_group && !nested.options().map_entry());
    }
  }

  format::ProtoFiles files_;
  const pb::FileDescriptor* file_ = nullptr;
  bool is_binary_ = false;
  ProtoSpelling spelling_;
  std::set<const pb::Descriptor*> index_shifting_entries_;
};

// Moves the types that the compiler added behind the declared ones, so that a message has the same index as in the text.
template <typename TypeAt>
void put_declared_first(pb::RepeatedPtrField<pb::DescriptorProto>& types, const TypeAt& type_at, const ProtoSpelling& spelling) {
  std::map<const pb::DescriptorProto*, std::pair<bool, int>> ranks;
  for (int i = 0; i < types.size(); ++i) {
    const pb::Descriptor& type = *type_at(i);
    ranks[&types.Get(i)] = {!is_declared_message(type, spelling), i};
    const std::function<const pb::Descriptor*(int)> nested_at = [&](int index) { return type.nested_type(index); };
    put_declared_first(*types.Mutable(i)->mutable_nested_type(), nested_at, spelling);
  }
  std::sort(types.pointer_begin(), types.pointer_end(),
            [&](const pb::DescriptorProto* a, const pb::DescriptorProto* b) { return ranks.at(a) < ranks.at(b); });
}

class RegisteredProtobuf final : public Schema {
 public:
  explicit RegisteredProtobuf(const Source& source) : linked_(std::make_unique<LinkedProto>(source.text, source.dependencies)) {
    text_ = print_protobuf(linked_->file(), source.normalize ? linked_->resolved_spelling() : linked_->spelling(), source.normalize);
    // Only the text is stored, so everything else must follow from it.
    if (text_ != source.text) linked_ = std::make_unique<LinkedProto>(text_, source.dependencies);
    identity_ = print_protobuf(linked_->file(), linked_->resolved_spelling(), false);
  }

  [[nodiscard]] std::string text() const override { return text_; }
  [[nodiscard]] std::string identity() const override { return identity_; }

  [[nodiscard]] std::string serialized() const override {
    pb::FileDescriptorProto file;
    linked_->file().CopyTo(&file);
    const auto message_at = [&](int index) { return linked_->file().message_type(index); };
    put_declared_first(*file.mutable_message_type(), message_at, linked_->spelling());
    return base64_encode(file.SerializePartialAsString());
  }

  [[nodiscard]] std::vector<std::string> cannot_read(const Schema& writer) const override {
    return compare_protobuf(linked_->file(), dynamic_cast<const RegisteredProtobuf&>(writer).linked_->file());
  }

 private:
  std::unique_ptr<LinkedProto> linked_;
  std::string text_;
  std::string identity_;
};

}  // namespace

bool is_declared_message(const pb::Descriptor& type, const ProtoSpelling& spelling) {
  return type.options().map_entry() ? spelling.declared_entries.contains(&type) : !format::is_proto_group(type);
}

std::shared_ptr<const Schema> parse_protobuf(const Source& source) {
  if (source.text.find_first_not_of(" \t\r\n") == std::string::npos) throw FormatError("the schema is empty");
  const pb::LogSilencer quiet;
  return std::make_shared<RegisteredProtobuf>(source);
}

}  // namespace sluice::registry::schemas
