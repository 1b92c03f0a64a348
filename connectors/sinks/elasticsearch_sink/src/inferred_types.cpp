// SPDX-License-Identifier: Apache-2.0
#include "inferred_types.hpp"

#include <sluice/values/inference.hpp>
#include <sluice/values/widening.hpp>

#include "dynamic_templates.hpp"

namespace sluice::elasticsearch_sink {
namespace {

// A list has the mapping of its items.
JsonValue first_item(JsonValue value) {
  if (value.kind() != JsonKind::kArray) return value;
  for (const JsonValue each : value) {
    if (const JsonValue item = first_item(each); item.exists() && !item.is_null()) return item;
  }
  return {};
}

}  // namespace

Type guessed_integer_type(std::string_view name, JsonValue value, JsonValue mapping) {
  constexpr std::int64_t kExactIntegerMax = std::int64_t{1} << 53U;
  const std::int64_t integer = value.as_int64().value_or(0);
  const bool is_long = integer > kExactIntegerMax || integer < -kExactIntegerMax ||
                       apply_dynamic_templates(mapping["dynamic_templates"], std::string(name), "long", "long");
  return {.kind = is_long ? TypeKind::kInt64 : TypeKind::kDecimal};
}

Type inferred_field_type(JsonValue field, JsonValue mapping) {
  const JsonValue item = first_item(field);
  const Type type = values::infer_type(item, {});
  if (type.is_guess) return guessed_integer_type(field.key(), item, mapping);
  // Only the server applies the owner's templates to the members of an object.
  if (type.kind == TypeKind::kJson && mapping["dynamic_templates"].exists()) return {};
  return values::is_time_kind(type.kind) ? Type{.kind = TypeKind::kTimestampTz} : type;
}

bool is_indexed_as_written(JsonValue value, TypeKind stored) {
  constexpr std::size_t kDateSize = 10;
  if (stored == TypeKind::kString) return value.kind() < JsonKind::kArray;
  if (stored != TypeKind::kTimestampTz || !values::is_time_kind(values::infer_type(value, {}).kind)) return false;
  return value.text().size() == kDateSize || value.text()[kDateSize] == 'T';
}

}  // namespace sluice::elasticsearch_sink
