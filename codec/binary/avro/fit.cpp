// SPDX-License-Identifier: Apache-2.0
#include "codec/binary/avro/fit.hpp"

#include <algorithm>

#include "codec/binary/real.hpp"
#include "codec/value/type_tag.hpp"

namespace sluice::format {
namespace {

bool is_avro_decimal(const AvroType& type) {
  return type.logical == AvroLogical::kDecimal || type.logical == AvroLogical::kBigDecimal;
}

AvroFit string_fit(const AvroType& type, std::string_view text) {
  if (type.kind == AvroKind::kString || (type.kind == AvroKind::kEnum && type.index.contains(text))) return AvroFit::kExact;
  if (type.is_temporal() || (type.logical == AvroLogical::kUuid && text.contains('-'))) return AvroFit::kConverted;
  if (type.kind == AvroKind::kFloat || type.kind == AvroKind::kDouble) return is_non_finite(text) ? AvroFit::kConverted : AvroFit::kNone;
  if (is_avro_decimal(type) || (type.kind == AvroKind::kArray && text.starts_with('{'))) return AvroFit::kAlternative;
  const bool is_possible = type.kind == AvroKind::kBytes || type.kind == AvroKind::kFixed || type.kind == AvroKind::kEnum;
  return is_possible ? AvroFit::kLastResort : AvroFit::kNone;
}

}  // namespace

AvroFit avro_fit(const AvroType& type, const Value& value) {
  const auto one_of = [&](auto... kinds) { return ((type.kind == kinds) || ...) ? AvroFit::kExact : AvroFit::kNone; };
  switch (value.kind()) {
    case Kind::kNull:
      return one_of(AvroKind::kNull);
    case Kind::kBool:
      return one_of(AvroKind::kBoolean);
    case Kind::kBytes:
      return one_of(AvroKind::kBytes, AvroKind::kFixed);
    case Kind::kArray:
      return one_of(AvroKind::kArray);
    case Kind::kObject:
      return type.logical == AvroLogical::kDuration ? AvroFit::kExact : one_of(AvroKind::kRecord, AvroKind::kMap);
    case Kind::kString:
      return string_fit(type, value.text());
    case Kind::kNumber:
      break;
  }
  if (type.kind == AvroKind::kDouble) return AvroFit::kConverted;
  if (type.kind == AvroKind::kFloat) return AvroFit::kLastResort;
  return is_avro_decimal(type) ? AvroFit::kExact : one_of(AvroKind::kInt, AvroKind::kLong);
}

bool is_rival_branch(const AvroType& chosen, const AvroType& other, const Value& value) {
  if (value.type_tag() == transform::kUnionChoiceTag) return true;
  // A number is the same number in every numeric type, but not as a count of days or milliseconds.
  if (value.is(Kind::kNumber)) return chosen.is_temporal();
  if (value.is(Kind::kString) && is_non_finite(value.text()) && scalar_kind(chosen) == Kind::kNumber && scalar_kind(other) == Kind::kNumber)
    return false;
  // Base64 and the other alternative forms do not compete with a type that takes the text as it is.
  return avro_fit(other, value) <= std::max(avro_fit(chosen, value), AvroFit::kConverted);
}

Kind scalar_kind(const AvroType& type) {
  if (type.kind == AvroKind::kUnion) {
    const auto has_value = [](const AvroType* branch) { return branch->kind != AvroKind::kNull; };
    return std::ranges::count_if(type.children, has_value) == 1 ? scalar_kind(**std::ranges::find_if(type.children, has_value))
                                                                : Kind::kString;
  }
  if (type.kind == AvroKind::kBoolean) return Kind::kBool;
  return type.kind >= AvroKind::kInt && type.kind <= AvroKind::kDouble ? Kind::kNumber : Kind::kString;
}

}  // namespace sluice::format
