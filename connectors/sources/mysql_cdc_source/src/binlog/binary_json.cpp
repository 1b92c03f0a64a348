// SPDX-License-Identifier: Apache-2.0
#include "binlog/binary_json.hpp"

#include <array>
#include <bit>
#include <cmath>

#include <fmt/format.h>
#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>

#include "binlog/value_text.hpp"
#include "binlog/wire_type.hpp"

namespace sluice::mysql_cdc {
namespace {

enum class JsonTag : std::uint8_t {
  kSmallObject,
  kLargeObject,
  kSmallArray,
  kLargeArray,
  kLiteral,
  kInt16,
  kUint16,
  kInt32,
  kUint32,
  kInt64,
  kUint64,
  kDouble,
  kString,
  kOpaque = 15
};

constexpr int kJsonDepthMax = 128;
constexpr std::size_t kJsonGrowthMax = 16;
constexpr std::size_t kBase64LineLength = 76;
constexpr int kPlainDigitsMax = 15;

class JsonPrinter {
 public:
  JsonPrinter(std::size_t input_bytes, std::string& out)
      : out_(out),
        json_(out, {.has_space_after_comma = true, .has_space_after_colon = true}),
        size_max_(out.size() + (input_bytes * kJsonGrowthMax)) {}

  void value(JsonTag tag, ByteReader in, int depth) {
    // Offsets that repeat a value could otherwise multiply the output.
    if (depth > kJsonDepthMax || out_.size() > size_max_) throw Undecodable("a JSON value refers to itself");
    using enum JsonTag;
    switch (tag) {
      case kSmallObject:
      case kLargeObject:
      case kSmallArray:
      case kLargeArray:
        return container(in.rest(), tag <= kLargeObject, tag == kLargeObject || tag == kLargeArray ? 4 : 2, depth);
      case kLiteral: {
        const std::uint8_t literal = in.byte();
        literal == 0 ? json_.null() : json_.boolean(literal == 1);
        return;
      }
      case kInt16:
      case kInt32:
      case kInt64:
        json_.number(in.little_signed(tag == kInt16 ? 2 : tag == kInt32 ? 4 : 8));
        return;
      case kUint16:
      case kUint32:
      case kUint64:
        json_.number(in.little(tag == kUint16 ? 2 : tag == kUint32 ? 4 : 8));
        return;
      case kDouble:
        return real(std::bit_cast<double>(in.little(8)));
      case kString:
        json_.string(sized(in));
        return;
      case kOpaque: {
        const auto type = static_cast<WireType>(in.byte());
        return opaque(type, ByteReader(sized(in)));
      }
    }
    throw Undecodable("a JSON value has an unknown type");
  }

 private:
  static std::string_view sized(ByteReader& in) {
    std::uint64_t size = 0;
    for (unsigned shift = 0; shift <= 28; shift += 7) {
      const std::uint64_t byte = in.byte();
      size |= (byte & 0x7FU) << shift;
      if (byte < 0x80) break;
    }
    return in.take(size);
  }

  void container(std::string_view bytes, bool is_object, std::size_t width, int depth) {
    ByteReader entries(bytes);
    const std::uint64_t count = entries.little(width);
    entries.take(width);  // the size in bytes
    ByteReader keys(entries.take(is_object ? count * (width + 2) : 0));
    const auto follow = [&](ByteReader& offset) {
      ByteReader target(bytes);
      target.take(offset.little(width));
      return target;
    };
    is_object ? json_.begin_object() : json_.begin_array();
    for (std::uint64_t i = 0; i < count; ++i) {
      if (is_object) {
        ByteReader key = follow(keys);
        json_.key(key.take(keys.little(2)));
      }
      const auto tag = static_cast<JsonTag>(entries.byte());
      const bool inlined = tag >= JsonTag::kLiteral && tag <= (width == 2 ? JsonTag::kUint16 : JsonTag::kUint32);
      value(tag, inlined ? ByteReader(entries.take(width)) : follow(entries), depth + 1);
    }
    is_object ? json_.end_object() : json_.end_array();
  }

  void real(double number) {
    if (!std::isfinite(number)) throw Undecodable("a JSON number is not finite");
    std::array<char, 64> buffer{};
    const auto print = [&](std::chars_format format) {
      return std::string(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), number, format).ptr);
    };
    const std::string scientific = print(std::chars_format::scientific);
    const std::size_t mark = scientific.find('e');
    const int exponent = std::stoi(scientific.substr(mark + 1));
    const bool is_whole = std::trunc(number) == number;
    if (exponent < -kPlainDigitsMax || (exponent >= kPlainDigitsMax && is_whole)) {
      json_.raw(scientific.substr(0, mark + 1) + std::to_string(exponent));
    } else {
      json_.raw(print(std::chars_format::fixed) + (is_whole ? ".0" : ""));
    }
  }

  void opaque(WireType type, ByteReader in) {
    if (type == WireType::kDecimal) {
      const std::uint8_t digits = in.byte();
      const std::uint8_t scale = in.byte();
      std::string number;
      append_decimal(in, digits, scale, number);
      json_.raw(number);
    } else {
      json_.string(opaque_text(type, in));
    }
  }

  static std::string opaque_text(WireType type, ByteReader in) {
    if (type == WireType::kVarString) return std::string(in.rest());
    if (type == WireType::kDate || type == WireType::kOldTime || type == WireType::kOldDateTime || type == WireType::kOldTimestamp)
      return temporal(type, in.little(8));
    const std::string encoded = base64_encode(in.rest());
    std::string lines = fmt::format("base64:type{}:", static_cast<int>(type));
    for (std::size_t at = 0; at < encoded.size(); at += kBase64LineLength)
      lines.append(at == 0 ? "" : "\n").append(encoded, at, kBase64LineLength);
    return lines;
  }

  static std::string temporal(WireType type, std::uint64_t packed) {
    const bool negative = packed > INT64_MAX;
    if (negative) packed = ~packed + 1;
    std::string text = negative ? "-" : "";
    const auto append = type == WireType::kDate      ? append_packed_date
                        : type == WireType::kOldTime ? append_packed_time
                                                     : append_packed_datetime;
    append(packed >> 24U, text);
    append_fraction(packed % (1U << 24U), type == WireType::kDate ? 0 : 6, text);
    return text;
  }

  const std::string& out_;
  JsonWriter json_;
  const std::size_t size_max_;
};

}  // namespace

void append_binary_json(std::string_view bytes, std::string& out) {
  // A NOT NULL column that got no value is empty.
  if (bytes.empty()) {
    out += "null";
  } else {
    JsonPrinter(bytes.size(), out).value(static_cast<JsonTag>(bytes.front()), ByteReader(bytes.substr(1)), 0);
  }
}

}  // namespace sluice::mysql_cdc
