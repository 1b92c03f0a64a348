// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/protobuf.hpp"

#include <fmt/format.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <algorithm>
#include <functional>
#include <set>

#include "runtime/transform/decimal.hpp"
#include "runtime/transform/format/wire.hpp"
#include "runtime/transform/json.hpp"

namespace sluice::format {
namespace {

namespace pb = google::protobuf;

constexpr const char* kTypeUrlPrefix = "type.googleapis.com";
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

using IntegerVisitor = std::function<void(Value&)>;

// Visits the value of every 64-bit integer field.
void visit_integers(const pb::Descriptor& type, Value& message, const IntegerVisitor& visit);

void visit_integers(const pb::FieldDescriptor& field, Value& value, const IntegerVisitor& visit) {
  if (field.is_map()) {
    for (transform::Field& entry : value.fields()) visit_integers(*field.message_type()->map_value(), entry.value, visit);
  } else if (value.is(Kind::kArray)) {
    for (Value& item : value.items()) visit_integers(field, item, visit);
  } else if (field.message_type() != nullptr) {
    visit_integers(*field.message_type(), value, visit);
  } else if (field.cpp_type() == pb::FieldDescriptor::CPPTYPE_INT64 || field.cpp_type() == pb::FieldDescriptor::CPPTYPE_UINT64) {
    visit(value);
  }
}

void visit_integers(const pb::Descriptor& type, Value& message, const IntegerVisitor& visit) {
  if (type.full_name() == "google.protobuf.Int64Value" || type.full_name() == "google.protobuf.UInt64Value") return visit(message);
  for (transform::Field& entry : message.fields()) {
    const pb::FieldDescriptor* field = type.FindFieldByName(std::string(entry.name));
    if (field == nullptr) field = type.FindFieldByCamelcaseName(std::string(entry.name));
    if (field != nullptr) visit_integers(*field, entry.value, visit);
  }
}

// The library accepts invalid UTF-8 in proto2 strings, and its JSON converter then drops those bytes.
void check_proto_strings(const pb::Message& message) {
  const pb::Reflection& access = *message.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  access.ListFields(message, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    const bool many = field->is_repeated();
    const int count = many ? access.FieldSize(message, field) : 1;
    for (int i = 0; i < count; ++i) {
      if (field->message_type() != nullptr) {
        check_proto_strings(many ? access.GetRepeatedMessage(message, field, i) : access.GetMessage(message, field));
      } else if (field->type() == pb::FieldDescriptor::TYPE_STRING) {
        (void)checked_string(many ? access.GetRepeatedString(message, field, i) : access.GetString(message, field));
      }
    }
  }
}

class ProtobufSchema final : public Schema {
 public:
  // The last of `names` is the main file.
  ProtobufSchema(const std::vector<std::string>& names, const FindProtoFile& find, ProtobufOptions options)
      : options_(std::move(options)), resolver_(pb::util::NewTypeResolverForDescriptorPool(kTypeUrlPrefix, &pool_)) {
    const pb::LogSilencer quiet;
    for (const std::string& name : names) file_ = build(name, find);
    if (options_.encodes || !options_.framed) choose_message();
  }

  Value decode(std::string_view payload, Arena& arena) override {
    const pb::LogSilencer quiet;
    const pb::Descriptor& type = options_.framed ? take_indexes(payload) : *message_;
    // The JSON converter neither validates its input nor merges repeated occurrences of a field.
    const std::unique_ptr<pb::Message> message(factory_.GetPrototype(&type)->New());
    if (!message->ParseFromArray(payload.data(), static_cast<int>(payload.size()))) {
      throw FormatError(fmt::format("the payload is not a valid {}{}", type.full_name(),
                                    !options_.framed && payload.starts_with('\0') ? "; set `registry` for framed payloads" : ""));
    }
    check_proto_strings(*message);
    pb::util::JsonPrintOptions print;
    print.preserve_proto_field_names = true;
    print.always_print_primitive_fields = type.file()->syntax() == pb::FileDescriptor::SYNTAX_PROTO3;
    std::string json;
    require(pb::util::BinaryToJsonString(resolver_.get(), url(type), message->SerializeAsString(), &json, print));
    Value value = from_json(json, arena);
    // Protobuf's JSON mapping quotes 64-bit integers. Values hold them exactly, so they become numbers again.
    visit_integers(type, value, [](Value& integer) {
      if (transform::is_json_number(integer.text())) integer = Value::number(integer.text());
    });
    return value;
  }

  void encode(const Value& value, std::string& out) override {
    const pb::LogSilencer quiet;
    if (!value.is(Kind::kObject)) throw FormatError(fmt::format("a message needs an object, but the value is {}", describe(value.kind())));
    // Unquoted, 9007199254740993.0 would be rounded through a double.
    scratch_.reset();
    Value quoted = value.clone(scratch_);
    visit_integers(*message_, quoted, [this](Value& integer) {
      if (!integer.is(Kind::kNumber)) return;
      const std::optional<std::string> whole = transform::Decimal::parse(integer.text()).whole();
      integer = Value::string(whole ? scratch_.copy(*whole) : integer.text());
    });
    pb::util::JsonParseOptions parse;
    parse.ignore_unknown_fields = options_.ignore_unknown_fields;
    std::string binary;
    require(pb::util::JsonToBinaryString(resolver_.get(), url(*message_), to_json(quoted), &binary, parse));
    if (options_.framed) append_indexes(out);
    out += binary;
  }

  [[nodiscard]] std::string registry_text() const override { return message_->file()->DebugString(); }

 private:
  static std::string url(const pb::Descriptor& type) { return fmt::format("{}/{}", kTypeUrlPrefix, type.full_name()); }
  static void require(const pb::util::Status& status) {
    if (!status.ok()) throw FormatError(fmt::format("{:.300}", status.message().ToString()));
  }

  const pb::FileDescriptor* build(const std::string& name, const FindProtoFile& find) {
    if (const pb::FileDescriptor* built = pool_.FindFileByName(name)) return built;
    if (!started_.insert(name).second) throw FormatError(fmt::format("\"{}\" is part of an import cycle", name));
    if (started_.size() > kProtoFilesMax) throw FormatError("the schema has more than 1000 files");
    std::optional<pb::FileDescriptorProto> file = find(name);
    if (!file) {
      const pb::FileDescriptor* const well_known = pb::DescriptorPool::generated_pool()->FindFileByName(name);
      if (well_known == nullptr)
        throw FormatError(fmt::format("the import \"{}\" is missing; use a descriptor set from `protoc --include_imports`", name));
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

  // The path to the message within its file. An empty path is short for [0].
  const pb::Descriptor& take_indexes(std::string_view& payload) const {
    const std::int64_t length = take_zigzag(payload);
    const pb::Descriptor* type = nullptr;
    for (std::int64_t i = 0; type == nullptr || i < length; ++i) {
      const std::int64_t index = length == 0 ? 0 : take_zigzag(payload);
      if (length < 0 || index < 0 || index >= (type != nullptr ? type->nested_type_count() : file_->message_type_count()))
        throw FormatError("the payload's message index is not in the schema");
      type = type != nullptr ? type->nested_type(static_cast<int>(index)) : file_->message_type(static_cast<int>(index));
    }
    return *type;
  }

  void append_indexes(std::string& out) const {
    std::vector<int> path;
    for (const pb::Descriptor* type = message_; type != nullptr; type = type->containing_type()) path.push_back(type->index());
    if (path.size() == 1 && path.front() == 0) path.clear();
    append_zigzag(std::ssize(path), out);
    for (auto index = path.rbegin(); index != path.rend(); ++index) append_zigzag(*index, out);
  }

  ProtobufOptions options_;
  Arena scratch_;
  pb::DescriptorPool pool_;
  pb::DynamicMessageFactory factory_;
  std::unique_ptr<pb::util::TypeResolver> resolver_;
  std::set<std::string> started_;
  const pb::FileDescriptor* file_ = nullptr;
  const pb::Descriptor* message_ = nullptr;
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
  return std::make_unique<ProtobufSchema>(std::vector{texts.back().name}, find, options);
}

}  // namespace sluice::format
