// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/protobuf_files.hpp"

#include <fmt/format.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "codec/value/schema.hpp"
#include "runtime/modules/formats/protobuf_imports.hpp"

namespace sluice::format {
namespace {

constexpr std::size_t kProtoFilesMax = 1000;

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

// The library's parser recurses without a limit, and it takes quadratic time for the parts of an option's name.
void check_proto_nesting(const std::string& text) {
  FirstProtoError ignored;
  pb::io::ArrayInputStream input(text.data(), static_cast<int>(text.size()));
  pb::io::Tokenizer tokens(&input, &ignored);
  for (int depth = 0, dots = 0; tokens.Next();) {
    const std::string& token = tokens.current().text;
    if (token == "{" || token == "<") ++depth;
    if ((token == "}" || token == ">") && depth > 0) --depth;
    if (token == ";" || token == "=" || token == "{" || token == ":" || token == ",") dots = 0;
    if (token == "." && ++dots > 256) throw FormatError("a name has more parts than the limit of 256");
    if (depth > 64) throw FormatError("the schema is nested deeper than the limit of 64 levels");
  }
}

}  // namespace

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

const pb::FileDescriptor& ProtoFiles::build(const std::string& name, const FindProtoFile& find) {
  if (const pb::FileDescriptor* built = pool_.FindFileByName(name)) return *built;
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
  const pb::FileDescriptor* built = pool_.BuildFileCollectingErrors(*file, &error);
  // Confluent's converter writes options such as (confluent.field_meta) without importing their file.
  if (built == nullptr && error.text.contains("confluent.") && error.text.contains("_meta)")) {
    file->add_dependency(build("confluent/meta.proto", find).name());
    error.text.clear();
    built = pool_.BuildFileCollectingErrors(*file, &error);
  }
  if (built == nullptr) throw FormatError(fmt::format("{}: {}", name, error.text));
  return *built;
}

}  // namespace sluice::format
