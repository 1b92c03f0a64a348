// SPDX-License-Identifier: Apache-2.0
#include "extended_json.hpp"

#include <fmt/compile.h>
#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <chrono>
#include <cmath>
#include <utility>

#include <sluice/base64.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/calendar.hpp>

namespace sluice::mongodb_source {
namespace {

constexpr int kNestingMax = 256;  // above the server's limit
constexpr std::int64_t kDayMs = 86'400'000;
constexpr std::int64_t kYear10000Ms = 253'402'300'800'000;
constexpr std::uint32_t kFirstSupplementary = 0x10000;

// The Java driver escapes the characters of all other Unicode categories.
bool is_printable(std::string_view character, std::uint32_t point) {
  if (point < 0x80) return point >= ' ' && point != 0x7F;
  static const RE2 kPrintable(R"([\p{Lu}\p{Ll}\p{Lt}\p{Lo}\p{N}\p{Zs}\p{P}\p{S}])");
  static std::array<std::atomic<std::int8_t>, kFirstSupplementary> cached{};
  if (cached.at(point) == 0) cached.at(point) = RE2::FullMatch(std::string(character), kPrintable) ? 1 : -1;
  return cached.at(point) > 0;
}

void append_character(std::string_view character, std::string& out) {
  constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
  constexpr std::string_view kEscapes = "\"\\bfnrt";
  std::uint32_t point = static_cast<std::uint8_t>(character.front()) & (0xFFU >> character.size());
  for (const char c : character.substr(1)) point = (point << 6U) | (static_cast<std::uint8_t>(c) & 0x3FU);
  if (const std::size_t at = kEscaped.find(character.front()); at != std::string_view::npos) {
    out += {'\\', kEscapes[at]};
  } else if (point >= kFirstSupplementary) {
    out += fmt::format("\\u{:x}\\u{:x}", 0xD800 + ((point - kFirstSupplementary) >> 10U), 0xDC00 + (point & 0x3FFU));
  } else if (is_printable(character, point)) {
    out += character;
  } else {
    out += fmt::format("\\u{:04x}", point);
  }
}

void append_java_string(std::string_view text, std::string& out) {
  out += '"';
  while (true) {
    const auto* const special = std::ranges::find_if(text, [](char c) { return c < ' ' || c > '~' || c == '"' || c == '\\'; });
    const auto plain = static_cast<std::size_t>(special - text.begin());
    out.append(text.data(), plain);
    text.remove_prefix(plain);
    if (text.empty()) break;
    const std::size_t size = utf8_character_bytes(text);
    append_character(size == 0 ? "\xEF\xBF\xBD" : text.substr(0, size), out);
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  out += '"';
}

std::string java_string(std::string_view text) {
  std::string out;
  append_java_string(text, out);
  return out;
}

// As Double.toString().
std::string java_double(double number) {
  if (std::isnan(number)) return "NaN";
  if (std::isinf(number)) return number > 0 ? "Infinity" : "-Infinity";
  const auto with_point = [](const std::string& digits) { return digits.find('.') == std::string::npos ? digits + ".0" : digits; };
  if (number == 0 || (std::abs(number) >= 1e-3 && std::abs(number) < 1e7)) return with_point(fmt::to_string(number));
  std::string text(32, '\0');
  std::to_chars(text.data(), &text.back(), number, std::chars_format::scientific);
  const std::size_t exponent = text.find('e');
  return fmt::format("{}E{}", with_point(text.substr(0, exponent)), std::stoi(text.substr(exponent + 1)));
}

std::string iso_instant(std::int64_t unix_ms) {
  const std::int64_t ms = ((unix_ms % kDayMs) + kDayMs) % kDayMs;
  std::string text;
  values::append_finite_date((unix_ms / kDayMs) - (unix_ms % kDayMs < 0 ? 1 : 0), text);
  text += fmt::format(FMT_COMPILE("T{:02}:{:02}:{:02}.{:03}"), ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60, ms % 1000);
  while (text.back() == '0') text.pop_back();
  if (text.back() == '.') text.pop_back();
  return text + 'Z';
}

std::string tagged(std::string_view tag, std::string_view json) {
  return fmt::format(R"({{"{}": {}}})", tag, json);
}

struct ExtendedJsonWriter {
  JsonFormat format;
  std::string_view comma;

  struct Member {
    std::string_view name;
    std::string json;
  };

  [[nodiscard]] std::string pair(const Member& first, const Member& second) const {
    return fmt::format(R"({{"{}": {}{}"{}": {}}})", first.name, first.json, comma, second.name, second.json);
  }

  [[nodiscard]] std::string number(std::string_view tag, const std::string& digits, bool needs_tag) const {
    return needs_tag || format == JsonFormat::kCanonical ? tagged(tag, java_string(digits)) : digits;
  }

  [[nodiscard]] std::string typed_text(std::string_view tag, std::string_view text) const {
    return format == JsonFormat::kSimplified ? java_string(text) : tagged(tag, java_string(text));
  }

  [[nodiscard]] std::string object_id(const bson_oid_t& id) const {
    std::array<char, (2 * sizeof id.bytes) + 1> digits{};
    bson_oid_to_string(&id, digits.data());
    return typed_text("$oid", digits.data());
  }

  [[nodiscard]] std::string decimal(const bson_decimal128_t& value) const {
    std::array<char, BSON_DECIMAL128_STRING> text{};
    bson_decimal128_to_string(&value, text.data());
    return typed_text("$numberDecimal", text.data());
  }

  [[nodiscard]] std::string date(std::int64_t ms) const {
    if (format == JsonFormat::kSimplified || (format == JsonFormat::kRelaxed && ms >= 0 && ms < kYear10000Ms))
      return typed_text("$date", iso_instant(ms));
    return tagged("$date", number("$numberLong", std::to_string(ms), format != JsonFormat::kLegacy));
  }

  [[nodiscard]] std::string binary(const bson_value_t& value) const {
    const auto& bytes = value.value.v_binary;
    std::string data = '"' + base64_encode({reinterpret_cast<const char*>(bytes.data), bytes.data_len}) + '"';
    if (format == JsonFormat::kSimplified) return data;
    const std::string type = fmt::format(R"("{:02X}")", static_cast<unsigned>(bytes.subtype));
    return format == JsonFormat::kLegacy ? pair({"$binary", data}, {"$type", type})
                                         : tagged("$binary", pair({"base64", data}, {"subType", type}));
  }

  [[nodiscard]] std::string regex(const std::string& pattern, const std::string& options) const {
    if (format == JsonFormat::kLegacy) return pair({"$regex", pattern}, {"$options", options});
    return tagged("$regularExpression", pair({"pattern", pattern}, {"options", options}));
  }

  [[nodiscard]] std::string pointer(std::string_view collection, const bson_oid_t& id) const {
    const std::string reference = pair({"$ref", java_string(collection)}, {"$id", object_id(id)});
    return format == JsonFormat::kCanonical ? tagged("$dbPointer", reference) : reference;
  }

  void append(const BsonValue& value, int depth, std::string& out) const {
    const bson_type_t type = value.raw().value_type;
    if (type == BSON_TYPE_UTF8) return append_java_string(value.text(), out);
    if (type != BSON_TYPE_DOCUMENT && type != BSON_TYPE_ARRAY) {
      out += scalar(value, depth);
      return;
    }
    if (depth > kNestingMax) throw ConnectorError("mongodb.server", fmt::format("a document has more than {} levels", kNestingMax));
    out += value.is_document() ? '{' : '[';
    value.for_each_member([&, start = out.size()](const BsonValue& member) {
      if (out.size() > start) out += comma;
      if (value.is_document()) {
        append_java_string(member.name(), out);
        out += ": ";
      }
      append(member, depth + 1, out);
    });
    out += value.is_document() ? '}' : ']';
  }

  [[nodiscard]] std::string scalar(const BsonValue& value, int depth) const {
    const auto& v = value.raw().value;
    switch (value.raw().value_type) {
      case BSON_TYPE_BOOL:
        return v.v_bool ? "true" : "false";
      case BSON_TYPE_INT32:
        return number("$numberInt", std::to_string(v.v_int32), false);
      case BSON_TYPE_INT64:
        return number("$numberLong", std::to_string(v.v_int64), format == JsonFormat::kLegacy);
      case BSON_TYPE_DOUBLE:
        return number("$numberDouble", java_double(v.v_double), !std::isfinite(v.v_double) && format != JsonFormat::kLegacy);
      case BSON_TYPE_DECIMAL128:
        return decimal(v.v_decimal128);
      case BSON_TYPE_OID:
        return object_id(v.v_oid);
      case BSON_TYPE_DATE_TIME:
        return date(v.v_datetime);
      case BSON_TYPE_BINARY:
        return binary(value.raw());
      case BSON_TYPE_REGEX:
        return regex(java_string(v.v_regex.regex), java_string(v.v_regex.options));
      case BSON_TYPE_TIMESTAMP:
        return tagged("$timestamp", pair({"t", std::to_string(v.v_timestamp.timestamp)}, {"i", std::to_string(v.v_timestamp.increment)}));
      case BSON_TYPE_SYMBOL:
        return typed_text("$symbol", {v.v_symbol.symbol, v.v_symbol.len});
      case BSON_TYPE_DBPOINTER:
        return pointer({v.v_dbpointer.collection, v.v_dbpointer.collection_len}, v.v_dbpointer.oid);
      case BSON_TYPE_CODE:
        return tagged("$code", java_string({v.v_code.code, v.v_code.code_len}));
      case BSON_TYPE_CODEWSCOPE: {
        const BsonValue scope(std::string_view(reinterpret_cast<const char*>(v.v_codewscope.scope_data), v.v_codewscope.scope_len));
        std::string variables;
        append(scope, depth, variables);
        return pair({"$code", java_string({v.v_codewscope.code, v.v_codewscope.code_len})}, {"$scope", variables});
      }
      case BSON_TYPE_UNDEFINED:
        return tagged("$undefined", "true");
      case BSON_TYPE_MINKEY:
        return tagged("$minKey", "1");
      case BSON_TYPE_MAXKEY:
        return tagged("$maxKey", "1");
      default:
        return "null";
    }
  }
};

}  // namespace

std::string extended_json(const BsonValue& value, JsonFormat format, std::string_view comma) {
  std::string out;
  append_extended_json(value, format, comma, out);
  return out;
}

void append_extended_json(const BsonValue& value, JsonFormat format, std::string_view comma, std::string& out) {
  ExtendedJsonWriter{format, comma}.append(value, 0, out);
}

}  // namespace sluice::mongodb_source
