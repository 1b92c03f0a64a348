// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/protobuf.hpp"

#include <fmt/format.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>

#include <algorithm>
#include <map>
#include <set>

#include "codec/binary/wire.hpp"
#include "runtime/modules/formats/column_types.hpp"
#include "runtime/modules/formats/protobuf_files.hpp"
#include "runtime/modules/formats/protobuf_values.hpp"
#include "runtime/modules/formats/row_schema.hpp"

namespace sluice::format {
namespace {

// Some registries write a map as a repeated field and a message with `option map_entry`. The parser leaves that option uninterpreted.
void collect_written_entries(const pb::RepeatedPtrField<pb::DescriptorProto>& types, const std::string& scope,
                             std::set<std::string>& names) {
  for (const pb::DescriptorProto& type : types) {
    const std::string name = scope.empty() ? type.name() : scope + "." + type.name();
    if (type.options().uninterpreted_option_size() > 0) names.insert(name);
    collect_written_entries(type.nested_type(), name, names);
  }
}

class ProtobufSchema final : public Schema, public transform::RowSchemaReader {
 public:
  // The last of `names` is the main file.
  // `written_entries` names the map entries that the registry's text declares as messages.
  ProtobufSchema(const std::vector<std::string>& names, const FindProtoFile& find, ProtobufOptions options,
                 std::set<std::string> written_entries = {})
      : options_(std::move(options)), written_entries_(std::move(written_entries)) {
    const pb::LogSilencer quiet;
    for (const std::string& name : names) file_ = &files_.build(name, find);
    if (options_.encodes || !options_.framed) choose_message();
    if (options_.encodes && options_.framed) append_indexes(indexes_);
  }

  Value decode(std::string_view payload, Arena& arena) override {
    const pb::LogSilencer quiet;
    const pb::Descriptor& type = options_.framed ? take_indexes(payload) : *message_;
    const std::unique_ptr<pb::Message> message(factory_.GetPrototype(&type)->New());
    if (!message->ParseFromArray(payload.data(), static_cast<int>(payload.size()))) {
      throw FormatError(fmt::format("the payload is not a valid {}{}", type.full_name(),
                                    !options_.framed && payload.starts_with('\0') ? "; set `registry` for framed payloads" : ""));
    }
    decoded_ = &type;
    return read_protobuf(*message, options_.connect_types, arena);
  }

  [[nodiscard]] std::string_view column_types() override {
    const auto [types, added] = column_types_.try_emplace(decoded_);
    if (added) types->second = protobuf_column_types(*decoded_, options_.connect_types);
    return types->second;
  }

  [[nodiscard]] const transform::RowSchema* row_schema() override {
    const auto [row, added] = row_schemas_.try_emplace(decoded_);
    if (added) {
      const pb::LogSilencer quiet;
      row->second = protobuf_row_schema(*decoded_);
    }
    return &row->second;
  }

  void encode(const Value& value, std::string& out) override {
    const pb::LogSilencer quiet;
    const std::unique_ptr<pb::Message> message(factory_.GetPrototype(message_)->New());
    fill_protobuf(value, options_.ignore_unknown_fields, *message);
    out += indexes_;
    append_protobuf(*message, out);
  }

  [[nodiscard]] std::string registry_text() const override { return message_->file()->DebugString(); }

 private:
  void choose_message() {
    message_ = file_->pool()->FindMessageTypeByName(options_.message);
    if (options_.message.empty() && file_->message_type_count() == 1) message_ = file_->message_type(0);
    // Message indexes can only name a message of the main file.
    if (message_ != nullptr && (!options_.framed || message_->file() == file_)) return;
    std::string names;
    for (int i = 0; i < file_->message_type_count(); ++i) names.append(i > 0 ? ", " : "").append(file_->message_type(i)->full_name());
    throw FormatError("set `message` to the full name of a message; the schema has: " + names);
  }

  // The messages that the text declares in `parent`, or in the file. Message indexes count these, and not the types that the
  // compiler adds for maps and groups.
  const std::vector<const pb::Descriptor*>& declared_in(const pb::Descriptor* parent) {
    const auto [found, is_new] = declared_.try_emplace(parent);
    for (int i = 0; is_new && i < (parent != nullptr ? parent->nested_type_count() : file_->message_type_count()); ++i) {
      const pb::Descriptor* const type = parent != nullptr ? parent->nested_type(i) : file_->message_type(i);
      if (type->options().map_entry() ? written_entries_.contains(type->full_name()) : !is_proto_group(*type))
        found->second.push_back(type);
    }
    return found->second;
  }

  const pb::Descriptor* message_at(const pb::Descriptor* parent, std::int64_t index) {
    const std::vector<const pb::Descriptor*>& declared = declared_in(parent);
    if (index >= 0 && index < std::ssize(declared)) return declared[static_cast<std::size_t>(index)];
    // Serializers that work from a compiled schema also count the added types.
    return parent != nullptr && index >= 0 && index < parent->nested_type_count() ? parent->nested_type(static_cast<int>(index)) : nullptr;
  }

  // The path to the message within its file. An empty path is short for [0].
  const pb::Descriptor& take_indexes(std::string_view& payload) {
    const std::int64_t length = take_zigzag(payload);
    const pb::Descriptor* type = nullptr;
    for (std::int64_t i = 0; type == nullptr || i < length; ++i) {
      type = length < 0 ? nullptr : message_at(type, length == 0 ? 0 : take_zigzag(payload));
      if (type == nullptr || type->options().map_entry()) throw FormatError("the payload's message index is not in the schema");
    }
    return *type;
  }

  void append_indexes(std::string& out) {
    std::vector<std::int64_t> path;
    for (const pb::Descriptor* type = message_; type != nullptr; type = type->containing_type()) {
      const std::vector<const pb::Descriptor*>& declared = declared_in(type->containing_type());
      path.push_back(std::ranges::find(declared, type) - declared.begin());
      if (path.back() == std::ssize(declared)) throw FormatError("with a registry, `message` cannot be a map entry or part of a group");
    }
    if (path.size() == 1 && path.front() == 0) path.clear();
    append_zigzag(std::ssize(path), out);
    for (auto index = path.rbegin(); index != path.rend(); ++index) append_zigzag(*index, out);
  }

  ProtobufOptions options_;
  std::set<std::string> written_entries_;
  std::map<const pb::Descriptor*, std::vector<const pb::Descriptor*>> declared_;
  std::string indexes_;  // of message_, if the output is framed
  ProtoFiles files_;
  pb::DynamicMessageFactory factory_;
  const pb::FileDescriptor* file_ = nullptr;
  const pb::Descriptor* message_ = nullptr;
  const pb::Descriptor* decoded_ = nullptr;
  std::map<const pb::Descriptor*, std::string> column_types_;
  std::map<const pb::Descriptor*, transform::RowSchema> row_schemas_;
};

}  // namespace

std::unique_ptr<Schema> load_protobuf_schema(const std::filesystem::path& file, const ProtobufOptions& options) {
  if (file.extension() == ".proto") {
    const FindProtoFile find = [&](const std::string& name) -> std::optional<pb::FileDescriptorProto> {
      std::error_code ignored;
      if (name != file.filename() && !std::filesystem::exists(file.parent_path() / name, ignored)) return std::nullopt;
      return parse_proto_text(name, read_schema_text(file.parent_path() / name));
    };
    return std::make_unique<ProtobufSchema>(std::vector{file.filename().string()}, find, options);
  }
  pb::FileDescriptorSet set;
  if (!set.ParseFromString(read_schema_file(file)) || set.file().empty())
    throw FormatError("expected a .proto file, or a descriptor set from `protoc --include_imports -o FILE`");
  std::vector<std::string> names;
  for (const pb::FileDescriptorProto& part : set.file()) names.push_back(part.name());
  const FindProtoFile find = [&](const std::string& name) -> std::optional<pb::FileDescriptorProto> {
    const auto found = std::ranges::find(names, name);
    if (found == names.end()) return std::nullopt;
    return set.file(static_cast<int>(found - names.begin()));
  };
  return std::make_unique<ProtobufSchema>(names, find, options);
}

std::unique_ptr<Schema> parse_protobuf_schema(const SchemaTexts& texts, const ProtobufOptions& options) {
  const FindProtoFile find = [&](const std::string& name) -> std::optional<pb::FileDescriptorProto> {
    const auto found = std::ranges::find(texts, name, &SchemaText::name);
    if (found == texts.end()) return std::nullopt;
    return parse_proto_text(name, found->text);
  };
  const pb::LogSilencer quiet;
  const pb::FileDescriptorProto main = parse_proto_text(texts.back().name, texts.back().text);
  std::set<std::string> written_entries;
  collect_written_entries(main.message_type(), main.package(), written_entries);
  return std::make_unique<ProtobufSchema>(std::vector{texts.back().name}, find, options, std::move(written_entries));
}

}  // namespace sluice::format
