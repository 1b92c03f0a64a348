// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/bson.hpp"

#include <fmt/format.h>

#include <bit>

#include "codec/binary/unscaled.hpp"
#include "runtime/base/text.hpp"

namespace sluice::smt {
namespace {

// The type codes of https://bsonspec.org/spec.html.
enum class BsonCode : char {
  kDouble = 0x01,
  kString = 0x02,
  kDocument = 0x03,
  kArray = 0x04,
  kBinary = 0x05,
  kBoolean = 0x08,
  kDate = 0x09,
  kNull = 0x0A,
  kInt32 = 0x10,
  kInt64 = 0x12,
  kDecimal128 = 0x13,
};

struct BsonWriter {
  std::string out{};

  void little_endian(std::uint64_t bits, std::size_t bytes) {
    for (std::size_t i = 0; i < bytes; ++i) out += static_cast<char>(bits >> (8 * i));
  }

  void document(const Schema* schema, const Value& value) {
    if (class_of(value) == Type::kMap && !value.items().empty()) throw DataError("BSON needs a map with string keys");
    const std::size_t start = out.size();
    little_endian(0, 4);
    const Schema* const items = schema != nullptr ? schema->items : nullptr;
    const bool is_struct = schema != nullptr && class_of(value) == Type::kStruct;
    for (std::size_t i = 0; i < value.fields().size(); ++i) {
      const auto& [name, item] = value.fields()[i];
      const Schema* const inner = is_struct ? schema->members[i].schema : items;
      element(name, inner, is_null(item) && inner != nullptr ? inner->fallback : item);
    }
    for (std::size_t i = 0; i < value.items().size(); ++i) element(std::to_string(i), items, value.items()[i]);
    out += '\0';
    for (std::size_t i = 0; i < 4; ++i) out[start + i] = static_cast<char>((out.size() - start) >> (8 * i));
  }

  void element(std::string_view name, const Schema* schema, const Value& value) {
    if (name.contains('\0')) throw DataError("a field name contains a NUL character");
    const std::size_t code_at = out.size();
    out += '\0';
    out.append(name).push_back('\0');
    try {
      const BsonCode code = is_null(value) ? BsonCode::kNull : content(schema, value);
      out[code_at] = static_cast<char>(code);
    } catch (const DataError& e) {
      throw DataError(fmt::format("{}: {}", clean_text(name, 80), e.what()));
    }
  }

  BsonCode content(const Schema* schema, const Value& value) {
    const Type type = class_of(value);
    if (value.is_container()) {
      document(schema, value);
      return type == Type::kArray ? BsonCode::kArray : BsonCode::kDocument;
    }
    switch (type) {
      case Type::kFloat:
      case Type::kDouble:
        little_endian(std::bit_cast<std::uint64_t>(read_real(type, value.text())), 8);
        return BsonCode::kDouble;
      case Type::kBoolean:
        out += static_cast<char>(value.is_true());
        return BsonCode::kBoolean;
      case Type::kString:
        little_endian(value.text().size() + 1, 4);
        out.append(value.text()).push_back('\0');
        return BsonCode::kString;
      case Type::kBytes:
        little_endian(value.text().size(), 5);  // the fifth byte is the subtype
        out += value.text();
        return BsonCode::kBinary;
      case Type::kDecimal:
        decimal128(value.text());
        return BsonCode::kDecimal128;
      default:
        little_endian(static_cast<std::uint64_t>(value.to_int64().value_or(0)), type <= Type::kInt32 ? 4 : 8);
        if (type == Type::kInstant) return BsonCode::kDate;
        return type == Type::kInt64 ? BsonCode::kInt64 : BsonCode::kInt32;
    }
  }

  // The sign, 14 bits of biased exponent, and 113 bits of coefficient.
  void decimal128(std::string_view literal) {
    constexpr std::int64_t kDigitsMax = 34;
    constexpr std::int64_t kExponentBias = 6176;
    constexpr std::int64_t kExponentMax = 6111;
    const bool is_negative = literal.starts_with('-');
    if (is_negative) literal.remove_prefix(1);
    std::int64_t scale = format::scale_of_literal(literal);
    format::Unscaled unscaled = format::encode_unscaled(literal, scale);
    if (unscaled.precision > kDigitsMax) {  // trailing zeros can move into the exponent
      scale -= unscaled.precision - kDigitsMax;
      unscaled = format::encode_unscaled(literal, scale);
    }
    if (unscaled.precision > kDigitsMax || scale > kExponentBias || -scale > kExponentMax)
      throw DataError("the decimal does not fit Decimal128");
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    for (const char byte : unscaled.bytes) {
      high = high << 8U | low >> 56U;
      low = low << 8U | static_cast<unsigned char>(byte);
    }
    if (is_negative && (high | low) != 0) high |= std::uint64_t{1} << 63U;
    little_endian(low, 8);
    little_endian(high | static_cast<std::uint64_t>(kExponentBias - scale) << 49U, 8);
  }
};

}  // namespace

std::string_view bson_document(const Datum& datum, Arena& arena) {
  const Type type = class_of(datum.value);
  if (type == Type::kString || type == Type::kBytes) return datum.value.text();
  if (type != Type::kStruct && type != Type::kMap)
    throw DataError(fmt::format("a BSON document needs a struct or a map, found {}; wrap it with HoistField", type_name(type)));
  BsonWriter writer;
  writer.document(datum.schema, datum.value);
  return arena.copy(writer.out);
}

}  // namespace sluice::smt
