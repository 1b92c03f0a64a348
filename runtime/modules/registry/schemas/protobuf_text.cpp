// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "runtime/modules/registry/schemas/protobuf_options.hpp"

namespace sluice::registry::schemas {
namespace {

// std::stable_sort of libstdc++ 12 calls a function that clang reports as deprecated.
template <typename Items, typename KeyOf>
void sort_keeping_ties(Items&& items, const KeyOf& key_of) {
  using Item = std::ranges::range_value_t<Items>;
  std::multimap<std::invoke_result_t<KeyOf, const Item&>, Item> sorted;
  for (const Item& item : items) sorted.emplace(key_of(item), item);
  for (auto next = sorted.begin(); Item & item : items) item = std::move((next++)->second);
}

std::string default_json_name(std::string_view name) {
  std::string out;
  for (bool upper = false; const char c : name) {
    if (c != '_') out += upper && c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    upper = c == '_';
  }
  return out;
}

std::string proto_default_text(const pb::FieldDescriptor& field) {
  if (field.cpp_type() == pb::FieldDescriptor::CPPTYPE_STRING) return quote_proto(field.default_value_string());
  pb::FieldDescriptorProto copy;
  field.CopyTo(&copy);
  return copy.default_value();
}

class ProtoPrinter {
 public:
  ProtoPrinter(const pb::FileDescriptor& file, const ProtoSpelling& spelling, bool sorted)
      : file_(file), spelling_(spelling), sorted_(sorted), options_(*file.pool()) {}

  std::string print() {
    std::string out = fmt::format("syntax = \"{}\";\n", pb::FileDescriptor::SyntaxName(file_.syntax()));
    if (!file_.package().empty()) out += "package " + file_.package() + ";\n";
    std::string types;
    for (int i = 0; i < file_.message_type_count(); ++i) types += message(*file_.message_type(i));
    for (int i = 0; i < file_.enum_type_count(); ++i) types += enumeration(*file_.enum_type(i));
    std::string services;
    for (int i = 0; i < file_.service_count(); ++i) services += service(*file_.service(i));
    out += sections({imports(), statements(file_.options()), types, extensions(file_), services});
    check_printed_size(out.size());
    return out;
  }

 private:
  using Fields = std::vector<const pb::FieldDescriptor*>;
  using Range = std::pair<int, int>;  // inclusive

  // Starts each part that is not empty with a line break.
  static std::string sections(std::initializer_list<std::string> parts) {
    std::string out;
    for (const std::string& part : parts) out.append(part.empty() ? "" : "\n").append(part);
    return out;
  }

  static std::string block(std::string_view head, const std::string& body) { return fmt::format("{} {{{}}}\n", head, indent_proto(body)); }

  std::string imports() {
    std::set<std::string> is_public;
    for (int i = 0; i < file_.public_dependency_count(); ++i) is_public.insert(file_.public_dependency(i)->name());
    std::vector<std::string> names;
    names.reserve(static_cast<std::size_t>(file_.dependency_count()));
    for (int i = 0; i < file_.dependency_count(); ++i) names.push_back(file_.dependency(i)->name());
    if (sorted_) std::ranges::sort(names);
    sort_keeping_ties(names, [&](const std::string& name) { return is_public.contains(name); });
    std::string out;
    for (const std::string& name : names)
      out += fmt::format("import {}{};\n", is_public.contains(name) ? "public " : "", quote_proto(name));
    return out;
  }

  std::string statements(const pb::Message& options) {
    std::string out;
    for (const std::string& option : options_.print(options)) out += "option " + option + ";\n";
    return out;
  }

  static std::string brackets(const std::vector<std::string>& options) {
    if (options.size() <= 1) return options.empty() ? "" : " [" + options.front() + "]";
    return " [\n" + indent_proto(fmt::format("{}", fmt::join(options, ",\n"))) + "]";
  }

  std::string type_name(const std::string& user, const std::string& type) {
    check_printed_size(name_bytes_ += type.size());
    const auto written = spelling_.type_names.find({user, type});
    return written != spelling_.type_names.end() ? written->second : "." + type;
  }

  std::string field_type(const pb::FieldDescriptor& field) {
    if (field.message_type() != nullptr) return type_name(field.full_name(), field.message_type()->full_name());
    return field.enum_type() != nullptr ? type_name(field.full_name(), field.enum_type()->full_name()) : field.type_name();
  }

  std::string field_text(const pb::FieldDescriptor& field) {
    std::vector<std::string> options = options_.print(field.options());
    if (field.has_default_value()) options.push_back("default = " + proto_default_text(field));
    if (field.json_name() != default_json_name(field.name())) options.push_back("json_name = " + quote_proto(field.json_name()));
    const std::string tail = fmt::format(" = {}{}", field.number(), brackets(options));
    const pb::Descriptor* const type = field.message_type();
    if (field.is_map() && !is_declared_message(*type, spelling_))
      return fmt::format("map<{}, {}> {}{};\n", field_type(*type->field(0)), field_type(*type->field(1)), field.name(), tail);
    std::string label = field.has_optional_keyword() ? "optional " : "";
    if (!field.is_optional()) label = field.is_repeated() ? "repeated " : "required ";
    if (field.type() != pb::FieldDescriptor::TYPE_GROUP) return fmt::format("{}{} {}{};\n", label, field_type(field), field.name(), tail);
    // Only a hand-made descriptor can use a group's type elsewhere, which could make this recursion endless.
    const pb::Descriptor* const scope = field.is_extension() ? field.extension_scope() : field.containing_type();
    if (type->file() != &file_ || type->containing_type() != scope || !groups_.insert(type).second)
      throw FormatError(fmt::format("the group {} does not declare its own type", field.full_name()));
    return block(fmt::format("{}group {}{}", label, type->name(), tail), message_body(*type));
  }

  std::string fields_text(Fields fields) {
    if (sorted_) std::ranges::sort(fields, {}, &pb::FieldDescriptor::number);
    std::string out;
    for (const pb::FieldDescriptor* field : fields) out += field_text(*field);
    return out;
  }

  std::string ranges(std::string_view keyword, std::vector<Range> list, int max) const {
    if (sorted_) std::ranges::sort(list);
    std::string out;
    for (const auto& [first, last] : list) {
      const std::string end = last == max ? " to max" : fmt::format(" to {}", last);
      out += fmt::format("{} {}{};\n", keyword, first, first == last ? "" : end);
    }
    return out;
  }

  // The end of a range is exclusive in a message and inclusive in an enum.
  template <typename Type>
  std::string reserved(const Type& type, int end_offset, int max) const {
    std::vector<Range> list;
    list.reserve(static_cast<std::size_t>(type.reserved_range_count()));
    for (int i = 0; i < type.reserved_range_count(); ++i) {
      const auto& range = *type.reserved_range(i);
      list.emplace_back(range.start, range.end > range.start ? range.end - end_offset : range.end);
    }
    std::vector<std::string> names;
    names.reserve(static_cast<std::size_t>(type.reserved_name_count()));
    for (int i = 0; i < type.reserved_name_count(); ++i) names.push_back(type.reserved_name(i));
    if (sorted_) std::ranges::sort(names);
    std::string out = ranges("reserved", std::move(list), max);
    for (const std::string& name : names) out += "reserved " + quote_proto(name) + ";\n";
    return out;
  }

  template <typename Scope>
  std::string extensions(const Scope& scope) {
    std::string out;
    for (int i = 0; i < scope.extension_count();) {
      const pb::FieldDescriptor& first = *scope.extension(i);
      Fields fields;
      for (; i < scope.extension_count() && scope.extension(i)->containing_type() == first.containing_type(); ++i)
        fields.push_back(scope.extension(i));
      out += block("extend " + type_name(first.full_name(), first.containing_type()->full_name()), sections({fields_text(fields)}));
    }
    return out;
  }

  std::string oneofs(const pb::Descriptor& type) {
    std::vector<std::pair<int, std::string>> texts;  // by lowest field number
    for (int i = 0; i < type.real_oneof_decl_count(); ++i) {
      const pb::OneofDescriptor& oneof = *type.oneof_decl(i);
      Fields fields;
      int lowest = pb::FieldDescriptor::kMaxNumber;
      for (int j = 0; j < oneof.field_count(); ++j) {
        fields.push_back(oneof.field(j));
        lowest = std::min(lowest, oneof.field(j)->number());
      }
      texts.emplace_back(lowest, block("oneof " + oneof.name(), sections({statements(oneof.options()), fields_text(fields)})));
    }
    if (sorted_) std::ranges::sort(texts);
    std::string out;
    for (const auto& text : texts) out += text.second;
    return out;
  }

  std::string message_body(const pb::Descriptor& type) {
    constexpr int kMax = pb::FieldDescriptor::kMaxNumber;
    Fields fields;
    for (int i = 0; i < type.field_count(); ++i) {
      if (type.field(i)->real_containing_oneof() == nullptr) fields.push_back(type.field(i));
    }
    std::vector<Range> extendable;
    extendable.reserve(static_cast<std::size_t>(type.extension_range_count()));
    for (int i = 0; i < type.extension_range_count(); ++i)
      extendable.emplace_back(type.extension_range(i)->start, type.extension_range(i)->end - 1);
    std::string types;
    for (int i = 0; i < type.nested_type_count(); ++i) types += message(*type.nested_type(i));
    for (int i = 0; i < type.enum_type_count(); ++i) types += enumeration(*type.enum_type(i));
    return sections({reserved(type, 1, kMax), statements(type.options()), fields_text(fields), oneofs(type),
                     ranges("extensions", extendable, kMax), extensions(type), types});
  }

  std::string message(const pb::Descriptor& type) {
    return is_declared_message(type, spelling_) ? block("message " + type.name(), message_body(type)) : "";
  }

  std::string enumeration(const pb::EnumDescriptor& type) {
    std::vector<const pb::EnumValueDescriptor*> values;
    values.reserve(static_cast<std::size_t>(type.value_count()));
    for (int i = 0; i < type.value_count(); ++i) values.push_back(type.value(i));
    // The first value is the default, so it stays first.
    if (sorted_) sort_keeping_ties(std::span(values).subspan(1), [](const pb::EnumValueDescriptor* value) { return value->number(); });
    std::string body = reserved(type, 0, INT32_MAX) + statements(type.options());
    for (const pb::EnumValueDescriptor* value : values)
      body += fmt::format("{} = {}{};\n", value->name(), value->number(), brackets(options_.print(value->options())));
    return block("enum " + type.name(), sections({body}));
  }

  std::string service(const pb::ServiceDescriptor& type) {
    std::string methods;
    for (int i = 0; i < type.method_count(); ++i) {
      const pb::MethodDescriptor& method = *type.method(i);
      const std::string options = statements(method.options());
      methods += fmt::format("rpc {} ({}{}) returns ({}{}){};\n", method.name(), method.client_streaming() ? "stream " : "",
                             type_name(method.full_name(), method.input_type()->full_name()), method.server_streaming() ? "stream " : "",
                             type_name(method.full_name(), method.output_type()->full_name()),
                             options.empty() ? "" : " {\n" + indent_proto(options) + "}");
    }
    return block("service " + type.name(), sections({statements(type.options()), methods}));
  }

  const pb::FileDescriptor& file_;
  const ProtoSpelling& spelling_;
  bool sorted_;
  ProtoOptionPrinter options_;
  std::set<const pb::Descriptor*> groups_;
  std::size_t name_bytes_ = 0;
};

}  // namespace

std::string print_protobuf(const pb::FileDescriptor& file, const ProtoSpelling& spelling, bool sorted) {
  return ProtoPrinter(file, spelling, sorted).print();
}

}  // namespace sluice::registry::schemas
