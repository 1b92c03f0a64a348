// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mongodb/document_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/bytes.hpp>
#include <sluice/values/numbers.hpp>

namespace sluice::mongodb {
namespace {

constexpr std::size_t kObjectIdDigits = 24;
constexpr std::uint32_t kUuidBytes = 16;
constexpr int kKeyNestingMax = 32;
constexpr std::string_view kOpaqueKeyStart = R"({"$bson":")";

std::string_view as_text(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

bool spells_object_id(std::string_view text) {
  return text.size() == kObjectIdDigits &&
         std::ranges::all_of(text, [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); });
}

// Some databases cannot store a control character in a key, and some ignore trailing spaces.
bool is_own_key(std::string_view text) {
  if (text.empty() || text.front() == '"' || text.front() == '{' || text.front() == '[' || text.back() == ' ') return false;
  if (text == "true" || text == "false" || text == "null" || spells_object_id(text)) return false;
  return std::ranges::none_of(text, [](unsigned char c) { return c < ' '; }) && is_utf8(text) &&
         !values::split_number(text, values::NumberSyntax::kJson);
}

bool is_key_text(std::string_view text) {
  return is_utf8(text) && text.find('\0') == std::string_view::npos;
}

bool write_key_string(std::string_view text, JsonWriter& json) {
  json.string(text);
  return is_key_text(text);
}

void write_tagged(std::string_view tag, std::string_view text, JsonWriter& json) {
  json.begin_object().key(tag).string(text).end_object();
}

bool write_key_double(double number, JsonWriter& json) {
  if (std::isfinite(number)) {
    append_double(number, json.next_value());
  } else {
    write_tagged("$numberDouble", std::isnan(number) ? "NaN" : number > 0 ? "Infinity" : "-Infinity", json);
  }
  return std::fpclassify(number) != FP_SUBNORMAL;
}

std::string decimal_text(const bson_decimal128_t& number) {
  std::array<char, BSON_DECIMAL128_STRING> text{};
  bson_decimal128_to_string(&number, text.data());
  return text.data();
}

// BSON can hold a significand of 35 digits, which the driver prints but does not parse to the same text.
bool write_key_decimal(const bson_decimal128_t& number, JsonWriter& json) {
  const std::string text = decimal_text(number);
  const std::optional<std::int64_t> whole = values::parse_integer(text);
  if (whole) {
    json.number(*whole);
  } else {
    write_tagged("$numberDecimal", text, json);
  }
  bson_decimal128_t parsed{};
  return whole || (bson_decimal128_from_string(text.c_str(), &parsed) && decimal_text(parsed) == text);
}

bool write_key_binary(const bson_value_t& value, JsonWriter& json) {
  const auto& binary = value.value.v_binary;
  const std::string_view bytes = as_text(binary.data, binary.data_len);
  if (is_uuid(value)) {
    std::string digits;
    append_uuid(value, digits);
    write_tagged("$uuid", digits, json);
  } else {
    json.begin_object().key("$binary").begin_object().key("base64").string(base64_encode(bytes));
    json.key("subType").string(fmt::format("{:02x}", static_cast<unsigned>(binary.subtype))).end_object().end_object();
  }
  return !bytes.empty() && binary.subtype != BSON_SUBTYPE_BINARY_DEPRECATED;
}

bool write_key_json(const bson_value_t& value, int depth, JsonWriter& json);

bool write_key_members(const bson_value_t& value, int depth, JsonWriter& json) {
  const bool is_array = value.value_type == BSON_TYPE_ARRAY;
  bson_iter_t member;
  if (depth > kKeyNestingMax || !bson_iter_init_from_data(&member, value.value.v_doc.data, value.value.v_doc.data_len)) return false;
  is_array ? json.begin_array() : json.begin_object();
  while (bson_iter_next(&member)) {
    if (const std::string_view name = bson_iter_key(&member); !is_array) {
      if (name.starts_with('$') || !is_key_text(name)) return false;
      json.key(name);
    }
    if (!write_key_json(*bson_iter_value(&member), depth + 1, json)) return false;
  }
  is_array ? json.end_array() : json.end_object();
  return member.err_off == 0;
}

// Writes Extended JSON. Returns false if the driver could not read the same value back; the text may then be incomplete.
bool write_key_json(const bson_value_t& value, int depth, JsonWriter& json) {
  const auto& v = value.value;
  switch (value.value_type) {
    case BSON_TYPE_UTF8:
      return write_key_string({v.v_utf8.str, v.v_utf8.len}, json);
    case BSON_TYPE_DOUBLE:
      return write_key_double(v.v_double, json);
    case BSON_TYPE_BINARY:
      return write_key_binary(value, json);
    case BSON_TYPE_DOCUMENT:
    case BSON_TYPE_ARRAY:
      return write_key_members(value, depth, json);
    case BSON_TYPE_INT32:
    case BSON_TYPE_INT64:
      json.number(value.value_type == BSON_TYPE_INT32 ? v.v_int32 : v.v_int64);
      return true;
    case BSON_TYPE_DECIMAL128:
      return write_key_decimal(v.v_decimal128, json);
    case BSON_TYPE_OID: {
      std::string digits;
      values::append_hex(as_text(v.v_oid.bytes, sizeof v.v_oid.bytes), digits);
      write_tagged("$oid", digits, json);
      return true;
    }
    case BSON_TYPE_DATE_TIME:
      write_tagged("$numberLong", std::to_string(v.v_datetime), json.begin_object().key("$date"));
      json.end_object();
      return true;
    case BSON_TYPE_BOOL:
      json.boolean(v.v_bool);
      return true;
    case BSON_TYPE_NULL:
      json.null();
      return true;
    default:
      return false;
  }
}

std::string id_document(const bson_value_t& id) {
  bson_t document;
  bson_init(&document);
  bson_append_value(&document, "_id", -1, &id);
  std::string bytes(as_text(bson_get_data(&document), document.len));
  bson_destroy(&document);
  return bytes;
}

// Returns an empty string if the key cannot be parsed.
std::string parse_key(std::string_view key) {
  bson_value_t id{};
  if (spells_object_id(key)) {
    id.value_type = BSON_TYPE_OID;
    bson_oid_init_from_string(&id.value.v_oid, std::string(key).c_str());
    return id_document(id);
  }
  if (is_own_key(key)) {
    id.value_type = BSON_TYPE_UTF8;
    id.value.v_utf8.str = const_cast<char*>(key.data());
    id.value.v_utf8.len = static_cast<std::uint32_t>(key.size());
    return id_document(id);
  }
  if (key.starts_with(kOpaqueKeyStart)) {
    key.remove_prefix(kOpaqueKeyStart.size());
    return base64_decode(key.substr(0, key.find('"'))).value_or("");
  }
  std::string json;
  JsonWriter(json).begin_object().key("_id").raw(key).end_object();
  bson_t* const parsed = bson_new_from_json(reinterpret_cast<const std::uint8_t*>(json.data()), std::ssize(json), nullptr);
  if (parsed == nullptr) return "";
  std::string bytes(as_text(bson_get_data(parsed), parsed->len));
  bson_destroy(parsed);
  return bytes;
}

}  // namespace

bool is_uuid(const bson_value_t& value) {
  return value.value_type == BSON_TYPE_BINARY && value.value.v_binary.subtype == BSON_SUBTYPE_UUID &&
         value.value.v_binary.data_len == kUuidBytes;
}

void append_uuid(const bson_value_t& value, std::string& out) {
  const std::size_t start = out.size();
  values::append_hex(as_text(value.value.v_binary.data, kUuidBytes), out);
  for (const std::size_t hyphen : {8U, 13U, 18U, 23U}) out.insert(start + hyphen, 1, '-');
}

// Stored keys have this notation, which differs from JsonWriter's.
void append_double(double number, std::string& out) {
  constexpr double kInt64End = 0x1p63;
  const bool is_whole = number >= -kInt64End && number < kInt64End && number == std::trunc(number);
  out += is_whole ? std::to_string(static_cast<std::int64_t>(number)) : fmt::to_string(number);
}

std::string key_of_id(const bson_value_t& id) {
  std::string key;
  if (id.value_type == BSON_TYPE_OID) {
    values::append_hex(as_text(id.value.v_oid.bytes, sizeof id.value.v_oid.bytes), key);
  } else if (id.value_type == BSON_TYPE_UTF8 && is_own_key({id.value.v_utf8.str, id.value.v_utf8.len})) {
    key.assign(id.value.v_utf8.str, id.value.v_utf8.len);
  } else if (JsonWriter json(key, JsonWriter::Text::kUnchecked); !write_key_json(id, 0, json)) {
    key.clear();
    JsonWriter opaque(key, JsonWriter::Text::kUnchecked);
    write_tagged("$bson", base64_encode(id_document(id)), opaque);
  }
  return key;
}

// MongoDB compares a decimal with the first 34 digits of a double.
std::string join_key(const bson_value_t& id) {
  if (id.value_type != BSON_TYPE_DECIMAL128) return key_of_id(id);
  const std::string text = decimal_text(id.value.v_decimal128);
  if (values::parse_integer(text)) return key_of_id(id);
  bson_value_t nearest{};
  nearest.value_type = BSON_TYPE_DOUBLE;
  std::from_chars(text.data(), text.data() + text.size(), nearest.value.v_double);
  const std::optional<values::Number> number = values::split_number(text);
  const std::string digits = fmt::format("{:.33e}", nearest.value.v_double);
  if (!number || number->has_same_magnitude(values::split_number(digits).value())) return key_of_id(nearest);
  std::string shortest = fmt::format("{}{}E{}", number->negative ? "-" : "", number->digits, number->exponent);
  std::erase(shortest, '.');
  std::string key;
  JsonWriter json(key, JsonWriter::Text::kUnchecked);
  write_tagged("$numberDecimal", shortest, json);
  return key;
}

std::optional<std::string> id_of_key(std::string_view key) {
  std::string bytes = parse_key(key);
  bson_t document;
  bson_iter_t id;
  if (!bson_init_static(&document, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) ||
      !bson_iter_init_find(&id, &document, "_id") || key_of_id(*bson_iter_value(&id)) != key) {
    return std::nullopt;
  }
  return bytes;
}

}  // namespace sluice::mongodb
