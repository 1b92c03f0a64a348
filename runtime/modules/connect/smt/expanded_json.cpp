// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/expanded_json.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "codec/value/json.hpp"

namespace sluice::smt {
namespace {

// Bounds the work for an array of objects that each have other fields, and the length of the schemas' dotted names.
constexpr std::size_t kExpandedFieldsMax = 10'000;
constexpr std::size_t kExpandedNameBytesMax = 4096;

struct NotExpandable : std::exception {};

// The type of a JSON value. A null has the type of bytes.
struct JsonShape {
  Type type = Type::kBytes;
  std::string_view field{};
  std::vector<JsonShape> children{};  // a struct's fields, or an array's one element

  void merge(JsonShape other) {
    if (other.type == Type::kBytes) return;
    if (type == Type::kBytes) {
      *this = std::move(other);
      return;
    }
    if (type != other.type) throw NotExpandable();
    std::size_t position = 0;
    for (JsonShape& child : other.children) {
      const bool is_in_place = position < children.size() && children[position].field == child.field;
      const auto known = is_in_place ? children.begin() + static_cast<std::ptrdiff_t>(position)
                                     : std::ranges::find(children, child.field, &JsonShape::field);
      if (known == children.end()) {
        children.push_back(std::move(child));
      } else {
        known->merge(std::move(child));
      }
      ++position;
      if (children.size() > kExpandedFieldsMax) throw NotExpandable();
    }
  }

  void append_signature(std::string& out) const {
    out += fmt::format("{}:{}{}(", field.size(), field, static_cast<int>(type));
    for (const JsonShape& child : children) child.append_signature(out);
    out += ')';
  }

  // A struct is named by its path, which starts again inside an array of arrays.
  [[nodiscard]] Schema schema(const std::string& path, SchemaCache& schemas) const {
    if (path.size() > kExpandedNameBytesMax) throw NotExpandable();
    schemas.charge(path.size());
    Schema out{.type = type, .optional = true};
    if (type == Type::kArray) out.items = schemas.add(children.front().schema(children.front().type == Type::kStruct ? path : "", schemas));
    if (type != Type::kStruct) return out;
    if (!path.empty()) out.name = schemas.arena().copy(path);
    for (const JsonShape& child : children) {
      const std::string inner = fmt::format("{}{}{}", path, path.empty() ? "" : ".", child.field);
      out.members.push_back({schemas.arena().copy(child.field), schemas.add(child.schema(inner, schemas))});
    }
    return out;
  }
};

Type json_number_type(const Value& number) {
  if (number.text().find_first_of(".eE") != std::string_view::npos) return Type::kDouble;
  const auto integer = number.to_int64();
  if (!integer) throw NotExpandable();
  return std::in_range<std::int32_t>(*integer) ? Type::kInt32 : Type::kInt64;
}

std::optional<JsonShape> json_shape(const Value& json, const JsonExpansion& options);

std::optional<JsonShape> json_array_shape(const Value& array, const JsonExpansion& options) {
  if (array.items().empty())
    return options.keeps_empty_arrays ? std::optional(JsonShape{Type::kArray, {}, {{Type::kString}}}) : std::nullopt;
  JsonShape element;
  for (const Value& item : array.items()) {
    if (is_null(item)) continue;
    if (auto shape = json_shape(item, options)) {
      element.merge(*std::move(shape));
    } else if (element.type != Type::kArray) {
      throw NotExpandable();
    }
  }
  if (element.type == Type::kBytes && !options.keeps_nulls) throw NotExpandable();
  JsonShape out{Type::kArray};
  out.children.push_back(std::move(element));
  return out;
}

// Returns nothing for a value that is left out.
std::optional<JsonShape> json_shape(const Value& json, const JsonExpansion& options) {
  if (is_null(json)) return options.keeps_nulls ? std::optional(JsonShape()) : std::nullopt;
  if (json.is(Kind::kArray)) return json_array_shape(json, options);
  if (json.is(Kind::kNumber)) return JsonShape{json_number_type(json)};
  if (!json.is(Kind::kObject)) return JsonShape{json.is(Kind::kBool) ? Type::kBoolean : Type::kString};
  if (json.fields().size() > kExpandedFieldsMax) throw NotExpandable();
  JsonShape out{Type::kStruct};
  for (const auto& [name, value] : json.fields()) {
    if (auto shape = json_shape(value, options)) out.children.emplace_back(*std::move(shape)).field = name;
  }
  return out;
}

Value expanded_value(const Value& json, const JsonShape& shape, Arena& arena) {
  if (arena.over_limit()) throw DataError("the expanded payload needs too much memory");
  if (is_null(json)) return {};
  if (json.is(Kind::kArray) != (shape.type == Type::kArray)) throw NotExpandable();  // an empty array has no shape
  if (shape.type == Type::kDouble) return real_value(shape.type, read_real(shape.type, json.text()), arena);
  if (shape.type <= Type::kInt64) return integer_value(shape.type, json.to_int64().value_or(0), arena);
  if (!json.is_container()) return tagged(shape.type, json);
  Value out = tagged(shape.type, shape.type == Type::kArray ? Value::array() : Value::object());
  for (const Value& item : json.items()) out.push(arena, expanded_value(item, shape.children.front(), arena));
  if (shape.type == Type::kArray) return out;
  for (const JsonShape& child : shape.children)
    out.append(arena, child.field, expanded_value(format::member(json, child.field), child, arena));
  return out;
}

}  // namespace

std::optional<Datum> JsonExpansion::expand(std::string_view text, std::string_view name, Arena& arena, SchemaCache& schemas) const {
  if (!text.starts_with('{')) return std::nullopt;
  const auto json = transform::parse_json(text, arena);
  if (!json) return std::nullopt;
  try {
    const JsonShape shape = json_shape(*json, *this).value_or(JsonShape());
    const Value value = expanded_value(*json, shape, arena);
    std::string signature;
    shape.append_signature(signature);
    return Datum{schemas.derive(this, nullptr, [&] { return shape.schema(std::string(name), schemas); }, signature), value};
  } catch (const NotExpandable&) {
    return std::nullopt;
  }
}

}  // namespace sluice::smt
