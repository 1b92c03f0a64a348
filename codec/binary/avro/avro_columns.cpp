// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <array>

#include "codec/binary/avro/avro_columns.hpp"
#include "codec/binary/type_nesting.hpp"

namespace sluice::format {
namespace {

constexpr std::int64_t kColumnDigitsMax = 38;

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

std::string avro_column(const AvroType& type, const AvroOptions& options, TypeNesting& nesting) {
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

}  // namespace

std::string avro_column_types(const AvroType& type, const AvroOptions& options) {
  TypeNesting nesting;
  return only_struct(avro_column(type, options, nesting));
}

}  // namespace sluice::format
