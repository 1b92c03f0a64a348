// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/protobuf.hpp"

#include <fmt/format.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "runtime/transform/format/columns/column_types.hpp"
#include "runtime/transform/format/columns/row_schema.hpp"
#include "runtime/transform/format/protobuf_imports.hpp"
#include "runtime/transform/format/protobuf_values.hpp"
#include "runtime/transform/format/wire.hpp"

namespace sluice::format {
namespace {

constexpr std::size_t kProtoFilesMax = 1000;

using FindProtoFile = std::function<std::optional<pb::FileDescriptorProto>(const std::string& name)>;

struct FirstProtoError final : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector {
  void AddError(int line, int column, const std::string& message) override {
    if (text.empty()) text = fmt::format("{}:{}: {}", line + 1, column + 1, message);
  }
  void AddError(const std::string& /*file*/, const std::string& element, const pb::Message* /*descriptor*/, ErrorLocation /*location*/,
                const std::string& message) override {
    if (text.empty()) text = fmt::format("{}: {}", element, message);
  }

  std::string text;
};

// The library's parser recurses without a limit.
void check_proto_nesting(const std::string& text) {
  FirstProtoError ignored;
  pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  pb::io::Tokenizer tokens(&input, &ignored);
  for (int depth = 0; tokens.Next();) {
    const std::string& token = tokens.current().text;
    if (token == "{" || token == "<") ++depth;
    if ((token == "}" || token == ">") && depth > 0) --depth;
    if (depth > 64) throw FormatError("the schema is nested deeper than the limit of 64 levels");
  }
}

pb::FileDescriptorProto parse_proto_text(const std::string& name, const std::string& text) {
  check_proto_nesting(text);
  FirstProtoError error;
  pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  pb::io::Tokenizer tokens(&input, &error);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&error);
  pb::FileDescriptorProto file;
  if (!parser.Parse(&tokens, &file) || !error.text.empty()) throw FormatError(fmt::format("{}:{}", name, error.text));
  file.set_name(name);
  return file;
}

// Some registries write a map as a repeated field and a message with `option map_entry`. The parser leaves that option uninterpreted.
void collect_written_entries(const pb::RepeatedPtrField<pb::DescriptorProto>& types, const std::string& scope,
                             std::set<std::string>& names) {
  for (const pb::DescriptorProto& type : types) {
    const std::string name = scope.empty() ? type.name() : scope + "." + type.name();
    if (type.options().uninterpreted_option_size() > 0) names.insert(name);
    collect_written_entries(type.nested_type(), name, names);
  }
}

bool is_proto_group(const pb::Descriptor& type) {
  const auto declares = [&](const pb::FieldDescriptor* field) {
    return field != nullptr && field->type() == pb::FieldDescriptor::TYPE_GROUP && field->message_type() == &type;
  };
  std::string name = type.name();
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  const pb::Descriptor* const parent = type.containing_type();
  if (parent == nullptr) return declares(type.file()->FindExtensionByName(name));
  return declares(parent->FindFieldByName(name)) || declares(parent->FindExtensionByName(name));
}

class ProtobufSchema final : public Schema, public transform::RowSchemaReader {
 public:
  // The last of `names` is the main file.
  // `written_entries` names the map entries that the registry's text declares as messages.
  ProtobufSchema(const std::vector<std::string>& names, const FindProtoFile& find, ProtobufOptions options,
                 std::set<std::string> written_entries = {})
      : options_(std::move(options)), written_entries_(std::move(written_entries)) {
    const pb::LogSilencer quiet;
    for (const std::string& name : names) file_ = build(name, find);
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
  const pb::FileDescriptor* build(const std::string& name, const FindProtoFile& find) {
    if (const pb::FileDescriptor* built = pool_.FindFileByName(name)) return built;
    if (!started_.insert(name).second) throw FormatError(fmt::format("\"{}\" is part of an import cycle", name));
    if (started_.size() > kProtoFilesMax) throw FormatError("the schema has more than 1000 files");
    std::optional<pb::FileDescriptorProto> file = find(name);
    if (const std::optional<std::string> text = file ? std::nullopt : builtin_proto_text(name)) file = parse_proto_text(name, *text);
    if (!file) {
      const pb::FileDescriptor* const well_known = pb::DescriptorPool::generated_pool()->FindFileByName(name);
      if (well_known == nullptr)
        throw FormatError(fmt::format("the import \"{}\" is missing; add the file, or register it as a reference", name));
      well_known->CopyTo(&file.emplace());
    }
    for (const std::string& dependency : file->dependency()) build(dependency, find);
    FirstProtoError error;
    const pb::FileDescriptor* const built = pool_.BuildFileCollectingErrors(*file, &error);
    if (built == nullptr) throw FormatError(fmt::format("{}: {}", name, error.text));
    return built;
  }

  void choose_message() {
    message_ = pool_.FindMessageTypeByName(options_.message);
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
  pb::DescriptorPool pool_;
  pb::DynamicMessageFactory factory_;
  std::set<std::string> started_;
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
