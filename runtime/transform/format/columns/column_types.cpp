// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/columns/column_types.hpp"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>

#include <algorithm>

#include "runtime/transform/format/protobuf_values.hpp"

namespace sluice::format {
namespace {

constexpr std::size_t kDescribedDepthMax = 20;
constexpr std::size_t kDescribedBytesMax = 32 << 10;  // the text travels in a header of each record
constexpr std::int64_t kColumnDigitsMax = 38;

// Tracks the containers around the type that is being described.
class Nesting {
 public:
  template <typename Describe>
  std::string inside(const void* container, Describe describe) {
    if (open_.size() >= kDescribedDepthMax || name_bytes_ > kDescribedBytesMax || std::ranges::count(open_, container) > 0) return "json";
    open_.push_back(container);
    std::string text = describe();
    open_.pop_back();
    return text;
  }

  void append_member(std::string_view name, const std::string& type, std::string& members) {
    name_bytes_ += name.size() + 16;
    members += members.empty() ? "\"" : ",\"";
    for (const char c : name) members.append(c == '"' ? 2 : 1, c);
    members.append("\":").append(type);
  }

 private:
  std::vector<const void*> open_;
  std::size_t name_bytes_ = 0;
};

std::string timed_column(std::string_view name, std::int64_t digits) {
  if (digits <= 3) return fmt::format("{}(ms)", name);
  return fmt::format("{}({})", name, digits <= 6 ? "us" : "ns");
}

std::string avro_logical_column(const AvroType& type, bool connect_types) {
  using Meaning = ConnectType::Meaning;
  const Meaning meaning = connect_types ? type.connect.meaning : Meaning::kNone;
  if (meaning == Meaning::kJson) return "json";
  if (meaning == Meaning::kTimestamp) return timed_column("timestamptz", type.connect.digits);
  if (meaning == Meaning::kLocalTimestamp) return timed_column("timestamp", type.connect.digits);
  if (meaning == Meaning::kDate || type.logical == AvroLogical::kDate) return "date";
  const bool same_scale = meaning != Meaning::kDecimal || type.connect.digits == type.scale;
  if (type.logical == AvroLogical::kDecimal && type.precision <= kColumnDigitsMax && same_scale) {
    return fmt::format("decimal({},{})", type.precision, type.scale);
  }
  if (meaning != Meaning::kNone && meaning != Meaning::kBytes) return "string";  // a Connect time can be a duration
  switch (type.logical) {
    case AvroLogical::kNone:
      return "";
    case AvroLogical::kTime:
      return timed_column("time", type.scale);
    case AvroLogical::kTimestamp:
      return timed_column("timestamptz", type.scale);
    case AvroLogical::kLocalTimestamp:
      return timed_column("timestamp", type.scale);
    case AvroLogical::kDuration:
      return "struct<months:int64,days:int64,milliseconds:int64>";
    default:
      return "string";
  }
}

std::string avro_column(const AvroType& type, const AvroOptions& options, Nesting& nesting) {
  if (std::string logical = avro_logical_column(type, options.connect_types); !logical.empty()) return logical;
  if (type.kind == AvroKind::kUnion) {
    std::vector<const AvroType*> branches = type.children;
    std::erase_if(branches, [](const AvroType* branch) { return branch->kind == AvroKind::kNull; });
    return branches.size() == 1 && options.unions != AvroUnions::kNamed ? avro_column(*branches.front(), options, nesting) : "json";
  }
  if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) {
    return nesting.inside(&type, [&] {
      return fmt::format("{}<{}>", type.kind == AvroKind::kMap ? "map" : "list", avro_column(*type.children.front(), options, nesting));
    });
  }
  // In the order of AvroKind.
  static constexpr std::array kScalars{"auto", "boolean", "int32", "int64", "float", "double", "binary", "string", "", "string", "binary"};
  if (type.kind != AvroKind::kRecord) return kScalars[static_cast<std::size_t>(type.kind)];
  return nesting.inside(&type, [&] {
    std::string members;
    for (const AvroField& field : type.fields) nesting.append_member(field.name, avro_column(*field.type, options, nesting), members);
    return "struct<" + members + '>';
  });
}

class ProtoColumns {
 public:
  explicit ProtoColumns(bool connect_types) : connect_types_(connect_types) {}

  std::string message(const pb::Descriptor& type) {
    const ProtoForm form = proto_form(type) >= ProtoForm::kDecimal && !connect_types_ ? ProtoForm::kObject : proto_form(type);
    if (form == ProtoForm::kTimestamp) return "timestamptz(ns)";
    if (form == ProtoForm::kDate) return "date";
    if (form == ProtoForm::kSingleField && !type.field(0)->is_repeated()) return item(*type.field(0));
    if (form == ProtoForm::kAny || form == ProtoForm::kValue || form == ProtoForm::kSingleField) return "json";
    if (form != ProtoForm::kObject) return "string";
    return nesting_.inside(&type, [&] {
      std::string members;
      for (int i = 0; i < type.field_count(); ++i) nesting_.append_member(type.field(i)->name(), field(*type.field(i)), members);
      return "struct<" + members + '>';
    });
  }

 private:
  using Field = pb::FieldDescriptor;

  std::string field(const Field& field) {
    if (!field.is_repeated()) return item(field);
    return nesting_.inside(
        &field, [&] { return field.is_map() ? "map<" + item(*field.message_type()->map_value()) + '>' : "list<" + item(field) + '>'; });
  }

  std::string item(const Field& field) {
    switch (field.cpp_type()) {
      case Field::CPPTYPE_INT32:
        return "int32";
      case Field::CPPTYPE_INT64:
      case Field::CPPTYPE_UINT32:
        return "int64";
      case Field::CPPTYPE_UINT64:
        return "decimal(20,0)";
      case Field::CPPTYPE_DOUBLE:
        return "double";
      case Field::CPPTYPE_FLOAT:
        return "float";
      case Field::CPPTYPE_BOOL:
        return "boolean";
      case Field::CPPTYPE_MESSAGE:
        return message(*field.message_type());
      default:
        return field.type() == Field::TYPE_BYTES ? "binary" : "string";
    }
  }

  bool connect_types_;
  Nesting nesting_;
};

std::string only_struct(const std::string& type) {
  return type.starts_with("struct<") ? type : "";
}

}  // namespace

std::string avro_column_types(const AvroType& type, const AvroOptions& options) {
  Nesting nesting;
  return only_struct(avro_column(type, options, nesting));
}

std::string protobuf_column_types(const pb::Descriptor& type, bool connect_types) {
  return only_struct(ProtoColumns(connect_types).message(type));
}

}  // namespace sluice::format
