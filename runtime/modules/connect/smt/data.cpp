// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/data.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <set>
#include <sluice/base64.hpp>
#include <sluice/utf8.hpp>

#include "runtime/base/text.hpp"
#include "runtime/modules/connect/smt/date_format.hpp"

namespace sluice::smt {
namespace {

constexpr std::size_t kSchemaCacheBytesMax = 32U << 20;

// String.hashCode() works on UTF-16 code units.
std::uint32_t java_hash(std::string_view text) {
  std::uint32_t hash = 0;
  while (!text.empty()) {
    const std::size_t length = std::max<std::size_t>(utf8_character_bytes(text), 1);
    std::uint32_t code = static_cast<unsigned char>(text.front()) & (length == 1 ? 0xFFU : 0xFFU >> (length + 1));
    for (const char next : text.substr(1, length - 1)) code = code << 6U | (static_cast<unsigned char>(next) & 0x3FU);
    if (code > 0xFFFF) {
      hash = hash * 31 + 0xD7C0 + (code >> 10U);
      code = 0xDC00 + (code & 0x3FFU);
    }
    hash = hash * 31 + code;
    text.remove_prefix(length);
  }
  return hash;
}

template <typename Entry, typename KeyOf>
void order_by_bucket(std::span<Entry> entries, std::size_t capacity, KeyOf key_of) {
  std::size_t buckets = std::bit_ceil(capacity);
  while (entries.size() * 4 > buckets * 3) buckets *= 2;
  std::multimap<std::size_t, Entry> ordered;  // keeps the order of insertion within a bucket
  for (const Entry& entry : entries) {
    const std::uint32_t hash = java_hash(std::invoke(key_of, entry));
    ordered.emplace((hash ^ hash >> 16U) & (buckets - 1), entry);
  }
  std::ranges::transform(ordered, entries.begin(), [](const auto& entry) { return entry.second; });
}

template <typename Real>
std::string java_real_text(Real number) {
  if (std::isnan(number)) return "NaN";
  if (std::isinf(number)) return number < 0 ? "-Infinity" : "Infinity";
  const bool is_plain = number == 0 || (std::abs(number) >= static_cast<Real>(1e-3) && std::abs(number) < static_cast<Real>(1e7));
  std::array<char, 48> buffer{};
  const auto style = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  const std::string text(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), number, style).ptr);
  const std::size_t mark = text.find('e');
  const std::string digits = text.substr(0, mark) + (text.contains('.') ? "" : ".0");
  return is_plain ? digits : fmt::format("{}E{}", digits, std::stoi(text.substr(mark + 1)));
}

// BigDecimal.toString() has an exponent below 0.000001.
std::string java_decimal_text(std::string_view plain) {
  const std::string_view sign = plain.starts_with('-') ? "-" : "";
  if (!plain.substr(sign.size()).starts_with("0.000000")) return std::string(plain);
  const std::string_view fraction = plain.substr(sign.size() + 2);
  const std::size_t first = std::min(fraction.find_first_not_of('0'), fraction.size() - 1);
  if (first < 6) return std::string(plain);
  return fmt::format("{}{}{}{}E-{}", sign, fraction[first], first + 1 < fraction.size() ? "." : "", fraction.substr(first + 1), first + 1);
}

std::string quoted_header_text(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) out.append(c == '\\' || c == '"' ? "\\" : "").push_back(c);
  return out + '"';
}

std::string nested_header_text(const Schema* schema, const Value& value) {
  if (value.is(Kind::kString)) return quoted_header_text(value.text());
  if (value.is(Kind::kBytes)) return quoted_header_text(base64_encode(value.text()));
  return is_null(value) ? "null" : header_text({schema, value});
}

}  // namespace

std::string_view type_name(Type type) {
  constexpr std::array<std::string_view, 14> kNames{"int8",   "int16", "int32", "int64", "float",  "double",  "boolean",
                                                    "string", "bytes", "array", "map",   "struct", "decimal", "date or time"};
  return kNames.at(static_cast<std::size_t>(type));
}

Value tagged(Type type, Value value) {
  value.set_type_tag(static_cast<std::uint16_t>(type));
  return value;
}

Value integer_value(Type type, std::int64_t number, Arena& arena) {
  if (type <= Type::kInt32) {
    const int spare_bits = 64 - (8 << static_cast<int>(type));
    number = static_cast<std::int64_t>(static_cast<std::uint64_t>(number) << spare_bits) >> spare_bits;
  }
  return tagged(type, Value::integer(arena, number));
}

Value real_value(Type type, double number, Arena& arena) {
  return tagged(type,
                Value::number(arena.copy(type == Type::kFloat ? java_real_text(static_cast<float>(number)) : java_real_text(number))));
}

double read_real(Type type, std::string_view text) {
  const std::string terminated(text);
  return type == Type::kFloat ? static_cast<double>(std::strtof(terminated.c_str(), nullptr)) : std::strtod(terminated.c_str(), nullptr);
}

Value shallow_copy(const Value& object, Arena& arena) {
  Value copy = tagged(class_of(object), Value::object());
  for (const Field& field : object.fields()) copy.append(arena, field.name, field.value);
  return copy;
}

void order_as_hash_map(Value& map, std::size_t capacity) {
  order_by_bucket(map.fields(), capacity, &Field::name);
}

void order_as_hash_map(std::span<std::string_view> keys, std::size_t capacity) {
  order_by_bucket(keys, capacity, std::identity());
}

const Schema* Schema::find(std::string_view field) const {
  const auto found = std::ranges::find(members, field, &Member::name);
  return found == members.end() ? nullptr : found->schema;
}

const Schema& Schema::require(std::string_view field) const {
  const Schema* const found = find(field);
  if (found == nullptr) throw DataError(fmt::format("the schema has no field '{}'", field));
  return *found;
}

Schema Schema::basics() const {
  return {.type = type, .name = name, .version = version, .doc = doc, .parameters = parameters, .keys = keys, .items = items};
}

const Schema* SchemaCache::add(Schema schema) {
  std::set<std::string_view> names;
  for (const Member& member : schema.members) {
    if (!names.insert(member.name).second)
      throw DataError(fmt::format("the struct would have two fields '{}'", clean_text(member.name, 80)));
  }
  bytes_ += sizeof(Schema) + schema.members.size() * sizeof(Member);
  return &schemas_.emplace_back(std::move(schema));
}

const Schema* SchemaCache::derive(const void* owner, const Schema* input, const std::function<Schema()>& make, std::string_view variant) {
  if (const auto found = derived_.find({owner, input, variant}); found != derived_.end()) return found->second;
  bytes_ += sizeof(Schema) + variant.size();
  const Schema* const made = add(make());
  derived_.emplace(std::tuple(owner, input, arena_.copy(variant)), made);
  return made;
}

void SchemaCache::trim() {
  if (bytes_ > kSchemaCacheBytesMax || arena_.over_limit()) *this = SchemaCache();
}

void Datum::require_fields() const {
  const Type wanted = schema != nullptr ? Type::kStruct : Type::kMap;
  if (!is_null(value) && class_of(value) == wanted) return;
  if (is_null(value)) throw DataError("expected a struct or a map, found null; skip tombstones with the predicate RecordIsTombstone");
  throw DataError(fmt::format("expected a {}, found {}; check the input converter", type_name(wanted), type_name(class_of(value))));
}

Value Datum::get(std::string_view field, bool use_default) const {
  const Value found = format::member(value, field);
  if (schema == nullptr) return found;
  const Schema& member = schema->require(field);
  return use_default && is_null(found) ? member.fallback : found;
}

Value Datum::copy_fields(bool use_default, Arena& arena) const {
  require_fields();
  const Value copy = shallow_copy(value, arena);
  for (std::size_t i = 0; schema != nullptr && use_default && i < schema->members.size(); ++i) {
    Value& field = copy.fields()[i].value;
    if (is_null(field)) field = schema->members[i].schema->fallback;
  }
  return copy;
}

std::string java_text(const Value& value) {
  if (is_null(value)) return "null";
  const Type type = class_of(value);
  if (type == Type::kBytes) throw DataError("StringConverter cannot write bytes; use ByteArrayConverter, or Cast them to a string");
  if (type == Type::kDecimal) return java_decimal_text(value.text());
  if (type == Type::kInstant) return DateFormat("EEE MMM dd HH:mm:ss z y").write(value.to_int64().value_or(0));
  if (!value.is_container()) return std::string(value.text());
  std::vector<std::string> parts;
  for (const Field& field : value.fields()) {
    if (type == Type::kMap || !is_null(field.value)) parts.push_back(fmt::format("{}={}", field.name, java_text(field.value)));
  }
  for (const Value& item : value.items())
    parts.push_back(type == Type::kMap ? java_text(item.items()[0]) + '=' + java_text(item.items()[1]) : java_text(item));
  if (type == Type::kStruct) return fmt::format("Struct{{{}}}", fmt::join(parts, ","));
  return type == Type::kMap ? fmt::format("{{{}}}", fmt::join(parts, ", ")) : fmt::format("[{}]", fmt::join(parts, ", "));
}

std::string header_text(const Datum& datum) {
  const auto& [schema, value] = datum;
  const Type type = class_of(value);
  if (type == Type::kBytes) return base64_encode(value.text());
  if (type == Type::kInstant) {
    const std::int64_t time = value.to_int64().value_or(0);
    if (time < kDayMs) return DateFormat("HH:mm:ss.SSS'Z'").write(time);
    return DateFormat(time % kDayMs == 0 ? "yyyy-MM-dd" : "yyyy-MM-dd'T'HH:mm:ss.SSS'Z'").write(time);
  }
  if (!value.is_container()) return java_text(value);
  const Schema* const items = schema != nullptr ? schema->items : nullptr;
  std::vector<std::string> parts;
  for (const auto& [name, item] : value.fields()) {
    const Schema* const inner = type == Type::kStruct && schema != nullptr ? schema->members[parts.size()].schema : items;
    const bool is_replaced = type == Type::kStruct && inner != nullptr && is_null(item);
    parts.push_back(quoted_header_text(name) + ':' + nested_header_text(inner, is_replaced ? inner->fallback : item));
  }
  for (const Value& item : value.items()) {
    parts.push_back(type == Type::kMap ? nested_header_text(nullptr, item.items()[0]) + ':' + nested_header_text(items, item.items()[1])
                                       : nested_header_text(items, item));
  }
  return type == Type::kArray ? fmt::format("[{}]", fmt::join(parts, ",")) : fmt::format("{{{}}}", fmt::join(parts, ","));
}

}  // namespace sluice::smt
