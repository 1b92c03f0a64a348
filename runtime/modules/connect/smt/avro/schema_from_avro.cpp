// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>

#include "codec/binary/avro/avro.hpp"
#include "runtime/modules/connect/smt/avro/mapping.hpp"

namespace sluice::smt {
namespace {

using format::member;

// A named type is expanded at each use, so a short schema can describe a huge tree.
constexpr std::size_t kExpandedAvroTypesMax = 50'000;
constexpr std::size_t kExpandedAvroBytesMax = 32U << 20;
constexpr std::size_t kAvroNestingMax = 100;

bool is_map_entry_record(const AvroType& type) {
  return type.kind == AvroKind::kRecord &&
         (type.full_name == kAvroMapEntryName || member(type.definition, "connect.internal.type").text() == "MapEntry");
}

class ConnectSchemaBuilder {
 public:
  ConnectSchemaBuilder(const AvroMapping& mapping, SchemaCache& schemas) : mapping_(mapping), schemas_(schemas), arena_(schemas.arena()) {}

  // `fallback` is the default of the field that has this type.
  const Schema* build(const AvroType& type, bool optional = false, const Value* fallback = nullptr) {
    if (const AvroType* const branch = type.kind == AvroKind::kUnion ? sole_branch(type) : nullptr)
      return build(*branch, type.children.size() == 2);
    if (std::ranges::count(open_, &type) > 0) throw DataError("AvroConverter cannot read a recursive schema; use the format \"avro\"");
    if (++types_ > kExpandedAvroTypesMax || open_.size() >= kAvroNestingMax)
      throw DataError("the schema is too large or too deeply nested");
    open_.push_back(&type);
    Schema out{.optional = optional};
    if (type.kind >= AvroKind::kArray || type.kind == AvroKind::kRecord) {
      add_children(out, type);
    } else {
      set_scalar_type(out, type);
    }
    open_.pop_back();
    add_attributes(out, type);
    add_default(out, type, fallback);
    return schemas_.add(std::move(out));
  }

 private:
  void set_parameter(Schema& schema, std::string_view name, std::string_view text) {
    bytes_ += name.size() + text.size() + schema.parameters.fields().size();  // set() is linear
    if (bytes_ > kExpandedAvroBytesMax) throw DataError("the schema has too many symbols, parameters or docs");
    if (is_null(schema.parameters)) schema.parameters = Value::object();
    schema.parameters.set(arena_, arena_.copy(name), Value::string(arena_.copy(text)));
  }

  void keep_attribute(Schema& schema, std::string_view prefix, std::string_view name, const Value& attribute) {
    if (mapping_.has_metadata && attribute.is(Kind::kString)) set_parameter(schema, fmt::format("{}{}", prefix, name), attribute.text());
  }

  void set_scalar_type(Schema& out, const AvroType& type) {
    const std::string_view logical = member(type.definition, "logicalType").text();
    const std::string_view narrow = member(type.definition, "connect.type").text();
    if (type.kind == AvroKind::kNull) throw DataError("Connect has no type for a null outside a union");
    out.type = Type::kString;
    if (type.kind == AvroKind::kBoolean) out.type = Type::kBoolean;
    if (type.kind == AvroKind::kFloat) out.type = Type::kFloat;
    if (type.kind == AvroKind::kDouble) out.type = Type::kDouble;
    if (type.kind == AvroKind::kLong) {
      out.type = Type::kInt64;
      if (logical == "timestamp-millis") out.name = kTimestampName;
    } else if (type.kind == AvroKind::kInt) {
      out.type = logical.empty() && narrow == "int8" ? Type::kInt8 : Type::kInt32;
      if (logical.empty() && narrow == "int16") out.type = Type::kInt16;
      if (logical == "date") out.name = kDateName;
      if (logical == "time-millis") out.name = kTimeName;
    } else if (type.kind == AvroKind::kBytes || type.kind == AvroKind::kFixed) {
      out.type = Type::kBytes;
      if (logical == "decimal") set_decimal(out, type.definition);
      if (type.kind == AvroKind::kFixed) set_parameter(out, kAvroFixedSizeParameter, std::to_string(type.size));
    } else if (type.kind == AvroKind::kEnum) {
      keep_attribute(out, kAvroEnumDocParameter, type.name, member(type.definition, "doc"));
      keep_attribute(out, kAvroEnumDefaultParameter, type.name, member(type.definition, "default"));
      set_parameter(out, kAvroEnumParameter, type.full_name);
      for (const std::string_view symbol : type.symbols) set_parameter(out, fmt::format("{}.{}", kAvroEnumParameter, symbol), symbol);
    }
    if (out.name) out.version = 1;
  }

  void set_decimal(Schema& out, const Value& json) {
    out.name = kDecimalName;
    set_parameter(out, "scale", std::to_string(member(json, "scale").to_int64().value_or(0)));
    const std::int64_t precision = member(json, "precision").to_int64().value_or(kAvroDefaultPrecision);
    if (precision != kAvroDefaultPrecision) set_parameter(out, kAvroPrecisionParameter, std::to_string(precision));
  }

  void add_children(Schema& out, const AvroType& type) {
    if (type.kind == AvroKind::kRecord) {
      keep_attribute(out, kAvroRecordDocParameter, "", member(type.definition, "doc"));
      const Value definitions = member(type.definition, "fields");
      for (const format::AvroField& field : type.fields) {
        keep_attribute(out, kAvroFieldDocParameter, field.name, member(definitions.items()[out.members.size()], "doc"));
        out.members.push_back({field.name, build(*field.type, false, field.fallback)});
      }
    } else if (type.kind == AvroKind::kUnion) {
      out.name = kAvroUnionName;
      for (const AvroType* const branch : type.children) {
        if (branch->kind == AvroKind::kNull) {
          out.optional = true;
        } else {
          out.members.push_back({mapping_.is_enhanced ? branch->branch_name() : branch->name, build(*branch, true)});
        }
      }
    } else if (const AvroType& element = *type.children.front(); type.kind == AvroKind::kArray && is_map_entry_record(element)) {
      if (element.fields.size() != 2 || element.fields[0].name != "key" || element.fields[1].name != "value")
        throw DataError(R"(a MapEntry needs the fields "key" and "value")");
      out.type = Type::kMap;
      out.keys = build(*element.fields[0].type);
      out.items = build(*element.fields[1].type);
    } else {
      out.type = type.kind == AvroKind::kMap ? Type::kMap : Type::kArray;
      if (type.kind == AvroKind::kMap) out.keys = schemas_.add({.type = Type::kString});
      out.items = build(element);
    }
  }

  void add_attributes(Schema& out, const AvroType& type) {
    const Value& json = type.definition;
    if (const Value doc = member(json, "connect.doc"); mapping_.has_metadata && doc.is(Kind::kString)) out.doc = doc.text();
    if (const auto version = member(json, "connect.version").to_int64()) out.version = version;
    for (const auto& [name, value] : member(json, "connect.parameters").fields()) keep_attribute(out, "", name, value);
    for (const auto& [name, value] : json.fields()) {
      if (name.starts_with("avro") && !value.is_container()) set_parameter(out, name, value.text());
    }
    const Value own_name = member(json, "connect.name");
    const std::string_view name = own_name.is(Kind::kString) ? own_name.text() : type.full_name;
    if (!out.name && !name.empty() && !name.starts_with(kAvroDefaultName)) out.name = name;
    if ((out.name == kDecimalName && out.type != Type::kBytes) || (out.name == kTimestampName && out.type != Type::kInt64) ||
        ((out.name == kDateName || out.name == kTimeName) && out.type != Type::kInt32))
      throw DataError("a logical type has the wrong underlying type");
  }

  void add_default(Schema& out, const AvroType& type, const Value* fallback) {
    const Value* const connect_default = type.definition.find("connect.default");
    if (fallback != nullptr && connect_default == nullptr && mapping_.has_metadata) set_parameter(out, kAvroFieldDefaultParameter, "true");
    if (fallback == nullptr) fallback = connect_default;
    if (fallback == nullptr) return;
    std::string datum;
    try {
      datum = format::encode_avro_default({.type = &type, .fallback = fallback});
      out.fallback = read_avro(type, &out, arena_.copy(datum), arena_);
    } catch (const DataError&) {
      out.fallback = {};  // AvroConverter ignores an invalid default
    }
    bytes_ += datum.size();
    if (bytes_ > kExpandedAvroBytesMax) throw DataError("the schema's defaults are too large");
  }

  const AvroMapping& mapping_;
  SchemaCache& schemas_;
  Arena& arena_;
  std::vector<const AvroType*> open_;  // the types that enclose the current one
  std::size_t types_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace

const AvroType* sole_branch(const AvroType& union_type) {
  const auto& branches = union_type.children;
  if (branches.size() == 1) return branches[0];
  if (branches.size() != 2) return nullptr;
  if (branches[0]->kind == AvroKind::kNull) return branches[1];
  return branches[1]->kind == AvroKind::kNull ? branches[0] : nullptr;
}

const Schema* connect_schema_of(const AvroType& type, const AvroMapping& mapping, SchemaCache& schemas) {
  if (type.full_name == kAvroAnythingName && format::to_json(type.definition) == avro_schema_text(nullptr, mapping)) return nullptr;
  return ConnectSchemaBuilder(mapping, schemas).build(type);
}

}  // namespace sluice::smt
