// SPDX-License-Identifier: Apache-2.0
#include "extended_json.hpp"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <chrono>
#include <cmath>
#include <utility>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/calendar.hpp>

#include "connectors/lib/mongodb/document_table.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr int kNestingMax = 256;  // above the server's limit
constexpr std::int64_t kDayMs = 86'400'000;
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

void append_plain_string(std::string_view text, std::string& out) {
  is_utf8(text) ? append_json_string(text, out) : append_java_string(text, out);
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

void append_instant(std::int64_t unix_ms, std::string& text) {
  const std::int64_t ms = ((unix_ms % kDayMs) + kDayMs) % kDayMs;
  values::append_finite_date((unix_ms / kDayMs) - (unix_ms % kDayMs < 0 ? 1 : 0), text);
  const auto digit = [ms](std::int64_t unit, std::int64_t base = 10) { return static_cast<char>('0' + (ms / unit % base)); };
  text += {'T', digit(36'000'000), digit(3'600'000), ':', digit(600'000, 6), digit(60'000), ':', digit(10'000, 6), digit(1000)};
  text += {'.', digit(100), digit(10), digit(1)};
  while (text.back() == '0') text.pop_back();
  if (text.back() == '.') text.pop_back();
  text += 'Z';
}

bool is_json_number(const bson_value_t& value) {
  const bson_type_t type = value.value_type;
  return type == BSON_TYPE_INT32 || type == BSON_TYPE_INT64 || (type == BSON_TYPE_DOUBLE && std::isfinite(value.value.v_double));
}

class ExtendedJsonWriter {
 public:
  ExtendedJsonWriter(JsonFormat format, Commas commas, std::string& out)
      : format_(format),
        json_(out, {.has_space_after_comma = commas == Commas::kSpaced,
                    .has_space_after_colon = format != JsonFormat::kPlain,
                    .append_string = format == JsonFormat::kPlain ? append_plain_string : append_java_string}) {}

  void write(const BsonValue& value, int depth, ValueObserver* observer) {
    const bson_type_t type = value.raw().value_type;
    if (type != BSON_TYPE_DOCUMENT && type != BSON_TYPE_ARRAY) {
      const std::string_view plain = format_ == JsonFormat::kPlain ? plain_scalar(value) : std::string_view();
      if (plain.empty()) scalar(value, depth);
      if (observer != nullptr) observer->observe(value, plain);
      return;
    }
    if (observer != nullptr) observer->observe(value, {});
    if (depth > kNestingMax) throw ConnectorError("mongodb.server", fmt::format("a document has more than {} levels", kNestingMax));
    value.is_document() ? json_.begin_object() : json_.begin_array();
    value.for_each_member([&](const BsonValue& member) {
      if (value.is_document()) json_.key(member.name());
      write(member, depth + 1, observer != nullptr ? observer->member(member.name()) : nullptr);
    });
    value.is_document() ? json_.end_object() : json_.end_array();
  }

 private:
  // Returns the value's text. If that is empty, nothing was written.
  std::string_view plain_scalar(const BsonValue& value) {
    if (const std::string_view text = value.text(); !text.empty() && is_utf8(text)) {
      append_json_string(text, json_.next_value());
      return text;
    }
    text_.clear();
    if (!append_plain_scalar(value.raw(), text_) || text_.empty()) return {};
    // The text of these values needs no escapes.
    is_json_number(value.raw()) ? json_.next_value() += text_ : ((json_.next_value() += '"') += text_) += '"';
    return text_;
  }

  // Opens an object. The caller writes the tag's value and ends the object.
  JsonWriter& tag(std::string_view name) { return json_.begin_object().key(name); }

  JsonWriter& number(std::string_view name, const std::string& digits, bool needs_tag) {
    return needs_tag || format_ == JsonFormat::kCanonical ? tag(name).string(digits).end_object() : json_.raw(digits);
  }

  JsonWriter& typed_text(std::string_view name, std::string_view text) {
    return format_ >= JsonFormat::kSimplified ? json_.string(text) : tag(name).string(text).end_object();
  }

  JsonWriter& object_id(const bson_oid_t& id) {
    std::array<char, (2 * sizeof id.bytes) + 1> digits{};
    bson_oid_to_string(&id, digits.data());
    return typed_text("$oid", digits.data());
  }

  JsonWriter& decimal(const bson_decimal128_t& value) {
    std::array<char, BSON_DECIMAL128_STRING> text{};
    bson_decimal128_to_string(&value, text.data());
    return typed_text("$numberDecimal", text.data());
  }

  JsonWriter& date(std::int64_t ms) {
    if (format_ == JsonFormat::kSimplified || (format_ == JsonFormat::kRelaxed && ms >= 0 && ms < kYear10000Ms)) {
      append_instant(ms, text_.erase());
      return typed_text("$date", text_);
    }
    tag("$date");
    return number("$numberLong", std::to_string(ms), format_ != JsonFormat::kLegacy).end_object();
  }

  JsonWriter& binary(const bson_value_t& value) {
    const auto& bytes = value.value.v_binary;
    const std::string data = base64_encode({reinterpret_cast<const char*>(bytes.data), bytes.data_len});
    if (format_ >= JsonFormat::kSimplified) return json_.string(data);
    const std::string type = fmt::format("{:02X}", static_cast<unsigned>(bytes.subtype));
    if (format_ == JsonFormat::kLegacy) return tag("$binary").string(data).key("$type").string(type).end_object();
    return tag("$binary").begin_object().key("base64").string(data).key("subType").string(type).end_object().end_object();
  }

  JsonWriter& regex(std::string_view pattern, std::string_view options) {
    if (format_ == JsonFormat::kLegacy) return tag("$regex").string(pattern).key("$options").string(options).end_object();
    return tag("$regularExpression").begin_object().key("pattern").string(pattern).key("options").string(options).end_object().end_object();
  }

  JsonWriter& pointer(std::string_view collection, const bson_oid_t& id) {
    if (format_ == JsonFormat::kCanonical) tag("$dbPointer");
    tag("$ref").string(collection).key("$id");
    object_id(id).end_object();
    return format_ == JsonFormat::kCanonical ? json_.end_object() : json_;
  }

  JsonWriter& scalar(const BsonValue& value, int depth) {
    const auto& v = value.raw().value;
    switch (value.raw().value_type) {
      case BSON_TYPE_UTF8:
        return json_.string(value.text());
      case BSON_TYPE_BOOL:
        return json_.boolean(v.v_bool);
      case BSON_TYPE_INT32:
        return number("$numberInt", std::to_string(v.v_int32), false);
      case BSON_TYPE_INT64:
        return number("$numberLong", std::to_string(v.v_int64), format_ == JsonFormat::kLegacy);
      case BSON_TYPE_DOUBLE:
        return number("$numberDouble", java_double(v.v_double), !std::isfinite(v.v_double) && format_ != JsonFormat::kLegacy);
      case BSON_TYPE_DECIMAL128:
        return decimal(v.v_decimal128);
      case BSON_TYPE_OID:
        return object_id(v.v_oid);
      case BSON_TYPE_DATE_TIME:
        return date(v.v_datetime);
      case BSON_TYPE_BINARY:
        return binary(value.raw());
      case BSON_TYPE_REGEX:
        return regex(v.v_regex.regex, v.v_regex.options);
      case BSON_TYPE_TIMESTAMP:
        tag("$timestamp").begin_object().key("t").number(v.v_timestamp.timestamp).key("i").number(v.v_timestamp.increment);
        return json_.end_object().end_object();
      case BSON_TYPE_SYMBOL:
        return typed_text("$symbol", {v.v_symbol.symbol, v.v_symbol.len});
      case BSON_TYPE_DBPOINTER:
        return pointer({v.v_dbpointer.collection, v.v_dbpointer.collection_len}, v.v_dbpointer.oid);
      case BSON_TYPE_CODE:
        return tag("$code").string({v.v_code.code, v.v_code.code_len}).end_object();
      case BSON_TYPE_CODEWSCOPE:
        tag("$code").string({v.v_codewscope.code, v.v_codewscope.code_len}).key("$scope");
        write(BsonValue(std::string_view(reinterpret_cast<const char*>(v.v_codewscope.scope_data), v.v_codewscope.scope_len)), depth,
              nullptr);
        return json_.end_object();
      case BSON_TYPE_UNDEFINED:
        return tag("$undefined").boolean(true).end_object();
      case BSON_TYPE_MINKEY:
        return tag("$minKey").number(1).end_object();
      case BSON_TYPE_MAXKEY:
        return tag("$maxKey").number(1).end_object();
      default:
        return json_.null();
    }
  }

  JsonFormat format_;
  JsonWriter json_;
  std::string text_;
};

}  // namespace

bool append_plain_scalar(const bson_value_t& value, std::string& out) {
  const auto& v = value.value;
  switch (value.value_type) {
    case BSON_TYPE_INT32:
    case BSON_TYPE_INT64:
      out += std::to_string(value.value_type == BSON_TYPE_INT32 ? v.v_int32 : v.v_int64);
      return true;
    case BSON_TYPE_DOUBLE:
      std::isfinite(v.v_double) ? mongodb::append_double(v.v_double, out) : static_cast<void>(out += java_double(v.v_double));
      return true;
    case BSON_TYPE_DECIMAL128: {
      std::array<char, BSON_DECIMAL128_STRING> text{};
      bson_decimal128_to_string(&v.v_decimal128, text.data());
      out += text.data();
      return true;
    }
    case BSON_TYPE_OID:
      values::append_hex({reinterpret_cast<const char*>(v.v_oid.bytes), sizeof v.v_oid.bytes}, out);
      return true;
    case BSON_TYPE_DATE_TIME:
      append_instant(v.v_datetime, out);
      return true;
    case BSON_TYPE_BINARY:
      if (mongodb::is_uuid(value)) {
        mongodb::append_uuid(value, out);
      } else {
        out += base64_encode({reinterpret_cast<const char*>(v.v_binary.data), v.v_binary.data_len});
      }
      return true;
    default:
      return false;
  }
}

std::string extended_json(const BsonValue& value, JsonFormat format, Commas commas) {
  std::string out;
  append_extended_json(value, format, commas, out);
  return out;
}

void append_extended_json(const BsonValue& value, JsonFormat format, Commas commas, std::string& out, ValueObserver* observer) {
  ExtendedJsonWriter(format, commas, out).write(value, 0, observer);
}

}  // namespace sluice::mongodb_source
