// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/schemas/avro.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "codec/binary/avro/avro.hpp"
#include "codec/value/json.hpp"

namespace sluice::registry::schemas {
namespace {

using format::member;

// Writes a schema as Schema.toString() of Avro's Java library does: fixed key order, and names relative to the enclosing namespace.
class AvroPrinter {
 public:
  explicit AvroPrinter(bool normalize) : normalize_(normalize) {}

  std::string print(const AvroType& root) { return format::to_json(type_json(root, {})); }
  // These types are written by name only.
  void mark_defined(const AvroType& type) { defined_.insert(&type); }

 private:
  static constexpr auto kTypeKeys =
      std::to_array<std::string_view>({"doc", "fields", "items", "name", "namespace", "size", "symbols", "values", "type", "aliases"});
  static constexpr auto kFieldKeys = std::to_array<std::string_view>({"default", "doc", "name", "order", "type", "aliases"});

  Value type_json(const AvroType& type, std::string_view space) {
    if (type.kind == AvroKind::kUnion) {
      Value branches = Value::array();
      for (const AvroType* branch : type.children) branches.push(arena_, type_json(*branch, space));
      return branches;
    }
    const bool is_named = type.kind >= AvroKind::kRecord && type.kind <= AvroKind::kFixed;
    if (is_named && !defined_.insert(&type).second) {
      const bool is_short = avro_namespace(type.full_name) == space && !format::is_avro_kind_name(type.name);
      return Value::string(is_short ? type.name : type.full_name);
    }
    Value out = Value::object();
    out.append(arena_, "type", type.definition.is(Kind::kObject) ? member(type.definition, "type") : type.definition);
    if (is_named) add_named(out, type, space);
    if (!type.children.empty()) out.append(arena_, type.kind == AvroKind::kArray ? "items" : "values", type_json(*type.children[0], space));
    add_properties(out, type.definition, kTypeKeys, type.kind == AvroKind::kEnum);
    if (is_named) add_aliases(out, avro_aliases(type), avro_namespace(type.full_name));
    return out.fields().size() == 1 ? out.fields().front().value : out;
  }

  void add_named(Value& out, const AvroType& type, std::string_view outer) {
    const std::string_view space = avro_namespace(type.full_name);
    out.append(arena_, "name", Value::string(type.name));
    if (space != outer) out.append(arena_, "namespace", Value::string(space));
    add_doc(out, type.definition);
    if (type.kind == AvroKind::kFixed) {
      out.append(arena_, "size", Value::integer(arena_, type.size));
    } else if (type.kind == AvroKind::kEnum) {
      out.append(arena_, "symbols", member(type.definition, "symbols"));
      if (const Value symbol = member(type.definition, "default"); symbol.is(Kind::kString)) out.append(arena_, "default", symbol);
    } else {
      Value fields = Value::array();
      const std::span<Value> written = member(type.definition, "fields").items();
      for (std::size_t i = 0; i < written.size(); ++i) fields.push(arena_, field_json(type.fields[i], written[i], space));
      out.append(arena_, "fields", fields);
    }
  }

  Value field_json(const format::AvroField& field, const Value& json, std::string_view space) {
    Value out = Value::object();
    out.append(arena_, "name", Value::string(field.name));
    out.append(arena_, "type", type_json(*field.type, space));
    add_doc(out, json);
    if (field.fallback != nullptr) out.append(arena_, "default", *field.fallback);
    std::string order(member(json, "order").text());
    for (char& c : order) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    if (order == "descending" || order == "ignore") {
      out.append(arena_, "order", Value::string(arena_.copy(order)));
    } else if (!order.empty() && order != "ascending") {
      throw FormatError(fmt::format(R"(field "{}": "order" must be ascending, descending or ignore)", field.name));
    }
    std::vector<std::string> aliases;
    for (const Value& alias : member(json, "aliases").items()) aliases.emplace_back(alias.text());
    add_aliases(out, std::move(aliases), {});
    add_properties(out, json, kFieldKeys, true);
    return out;
  }

  void add_doc(Value& out, const Value& json) {
    const Value doc = member(json, "doc");
    if (doc.is(Kind::kString) && !(normalize_ && doc.text().empty())) out.append(arena_, "doc", doc);
  }

  void add_properties(Value& out, const Value& json, std::span<const std::string_view> reserved, bool has_default) {
    const std::size_t first = out.fields().size();
    for (const transform::Field& field : json.fields()) {
      if (std::ranges::find(reserved, field.name) == reserved.end() && !(has_default && field.name == "default"))
        out.append(arena_, field.name, field.value);
    }
    if (normalize_) std::ranges::sort(out.fields().subspan(first), {}, &transform::Field::name);
  }

  void add_aliases(Value& out, std::vector<std::string> aliases, std::string_view space) {
    if (normalize_) std::ranges::sort(aliases);
    Value list = Value::array();
    std::set<std::string_view> seen;
    for (const std::string& alias : aliases) {
      if (!seen.insert(alias).second) continue;
      std::string relative = alias;
      if (!space.empty() && avro_namespace(alias) == space) relative = alias.substr(space.size() + 1);
      if (!space.empty() && !alias.contains('.')) relative = "." + alias;
      list.push(arena_, Value::string(arena_.copy(relative)));
    }
    if (!aliases.empty()) out.append(arena_, "aliases", list);
  }

  bool normalize_;
  Arena arena_;
  std::set<const AvroType*> defined_;
};

// Checks only the JSON type of a default, as the Java library does. The encoder is stricter, and would refuse schemas in wide use.
class AvroDefaults {
 public:
  void check(const AvroType& record) {
    for (const format::AvroField& field : record.fields) {
      if (field.fallback == nullptr || fits(*field.type, *field.fallback)) continue;
      throw FormatError(fmt::format(R"(type "{}": the default {} of field "{}" does not fit its type {})", record.full_name,
                                    format::to_json(*field.fallback), field.name, field.type->name));
    }
  }

 private:
  bool fits(const AvroType& type, const Value& value) {
    spend(1);
    const auto fits_element = [&](const Value& element) { return fits(*type.children.front(), element); };
    switch (type.kind) {
      case AvroKind::kNull:
        return value.is(Kind::kNull);
      case AvroKind::kBoolean:
        return value.is(Kind::kBool);
      case AvroKind::kInt:
        return value.to_int64() && std::in_range<std::int32_t>(*value.to_int64());
      case AvroKind::kLong:
        return value.to_int64().has_value();
      case AvroKind::kFloat:
      case AvroKind::kDouble:
        return value.is(Kind::kNumber) || value.text() == "NaN" || value.text() == "Infinity" || value.text() == "-Infinity" ||
               (value.is(Kind::kString) && transform::is_json_number(value.text()));
      case AvroKind::kArray:
        return value.is(Kind::kArray) && std::ranges::all_of(value.items(), fits_element);
      case AvroKind::kMap:
        return value.is(Kind::kObject) && std::ranges::all_of(value.fields(), fits_element, &transform::Field::value);
      case AvroKind::kUnion:
        return std::ranges::any_of(type.children, [&](const AvroType* branch) { return fits(*branch, value); });
      case AvroKind::kRecord:
        return value.is(Kind::kObject) && std::ranges::all_of(type.fields, [&](const format::AvroField& field) {
                 spend(1 + value.fields().size() / 16);
                 const Value* const given = value.find(field.name);
                 return given != nullptr ? fits(*field.type, *given) : field.fallback != nullptr;
               });
      default:
        return value.is(Kind::kString);
    }
  }

  void spend(std::size_t steps) {
    steps_ += steps;
    if (steps_ > 4'000'000) throw FormatError("the defaults are too complex to validate");
  }

  std::size_t steps_ = 0;
};

format::SchemaTexts avro_texts(const Source& source) {
  format::SchemaTexts texts;
  std::set<std::string_view> seen;  // two references may lead to one schema
  for (const Dependency& dependency : source.dependencies) {
    if (seen.insert(dependency.text).second) texts.push_back({.name = dependency.name, .text = dependency.text});
  }
  texts.push_back({.text = source.text});
  return texts;
}

class RegisteredAvro final : public Schema {
 public:
  explicit RegisteredAvro(const Source& source) : types_(avro_texts(source), {.tagged = false, .name_bytes_max = kQualifiedNameBytesMax}) {
    AvroPrinter printer(source.normalize);
    AvroDefaults defaults;
    for (std::size_t i = 0; i < types_.all().size(); ++i) {
      const AvroType& type = types_.all()[i];
      if (i < types_.referenced_count()) {
        printer.mark_defined(type);
      } else if (source.origin == Origin::submitted) {
        format::validate_avro_names(type);
        defaults.check(type);
      }
    }
    text_ = printer.print(types_.root());
  }

  [[nodiscard]] std::string text() const override { return text_; }
  [[nodiscard]] std::string identity() const override { return text_; }
  [[nodiscard]] std::string serialized() const override { return text_; }
  [[nodiscard]] std::vector<std::string> cannot_read(const Schema& writer) const override {
    return compare_avro(types_.root(), dynamic_cast<const RegisteredAvro&>(writer).types_.root());
  }

 private:
  format::AvroTypes types_;
  std::string text_;
};

}  // namespace

std::vector<std::string> avro_aliases(const AvroType& type) {
  std::vector<std::string> aliases;
  const std::string_view space = avro_namespace(type.full_name);
  for (const Value& alias : member(type.definition, "aliases").items()) {
    const std::string_view name = alias.text();
    if (name.contains('.') || space.empty()) {
      aliases.emplace_back(name.substr(name.starts_with('.') && name.rfind('.') == 0 ? 1 : 0));
    } else {
      aliases.push_back(fmt::format("{}.{}", space, name));
    }
  }
  return aliases;
}

std::shared_ptr<const Schema> parse_avro(const Source& source) {
  auto schema = std::make_shared<RegisteredAvro>(source);
  const std::string text = schema->text();
  if (text == source.text) return schema;
  // Only the text is stored, so everything else must follow from it.
  return std::make_shared<RegisteredAvro>(
      Source{.text = text, .dependencies = source.dependencies, .normalize = source.normalize, .origin = Origin::stored});
}

}  // namespace sluice::registry::schemas
