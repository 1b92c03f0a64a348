// SPDX-License-Identifier: Apache-2.0
#include "from_json.hpp"

#include <algorithm>
#include <bit>
#include <charconv>
#include <utility>

#include <sluice/base64.hpp>

namespace sluice::otlp {
namespace {

[[noreturn]] void throw_mistyped(JsonValue value, std::string_view name, const char* expected) {
  throw_invalid("the field " + std::string(value.key().empty() ? name : value.key()) + " must be " + expected);
}

bool has_value(JsonValue value) {
  return value.exists() && !value.is_null();
}

// A double may also be NaN, Infinity or -Infinity.
template <typename Number>
std::optional<Number> parse_whole_text(std::string_view text) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

// Protobuf's JSON allows 1e3 and 1.0 for an integer.
template <typename Integer>
Integer integer_of(const Field& field, JsonValue value) {
  if (const auto exact = parse_whole_text<Integer>(value.text())) return *exact;
  const auto real = parse_whole_text<double>(value.text());
  if (real && *real > -0x1p63 && *real < 0x1p63) {
    const auto whole = static_cast<std::int64_t>(*real);
    if (static_cast<double>(whole) == *real && std::in_range<Integer>(whole)) return static_cast<Integer>(whole);
  }
  throw_mistyped(value, field.name, "an integer in the range of its type");
}

std::uint64_t bits_of(const Field& field, JsonValue value) {
  switch (field.kind) {
    case Kind::kBool:
      if (const auto truth = value.as_bool()) return *truth ? 1 : 0;
      throw_mistyped(value, field.name, "true or false");
    case Kind::kDouble:
      if (const auto real = parse_whole_text<double>(value.text())) return std::bit_cast<std::uint64_t>(*real);
      throw_mistyped(value, field.name, "a number");
    case Kind::kInt32:
      return static_cast<std::uint64_t>(integer_of<std::int32_t>(field, value));
    case Kind::kSint32: {
      const auto number = integer_of<std::int32_t>(field, value);
      return (static_cast<std::uint32_t>(number) << 1) ^ (number < 0 ? UINT32_MAX : 0);
    }
    case Kind::kUint32:
    case Kind::kFixed32:
      return integer_of<std::uint32_t>(field, value);
    case Kind::kInt64:
    case Kind::kSfixed64:
      return static_cast<std::uint64_t>(integer_of<std::int64_t>(field, value));
    default:
      return integer_of<std::uint64_t>(field, value);
  }
}

// Protobuf's JSON also allows the URL alphabet, and no padding.
std::optional<std::string> decode_any_base64(JsonValue value) {
  if (value.kind() != JsonKind::kString) return std::nullopt;
  std::string text(value.text());
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  return base64_decode(text.append((4 - (text.size() % 4)) % 4, '='));
}

void encode_plain(const Field& field, JsonValue value, std::string& out) {
  const WireType type = wire_type_of(field.kind);
  if (type != WireType::kBytes) return write_field(field.number, type, bits_of(field, value), out);
  if (value.kind() != JsonKind::kString) throw_mistyped(value, field.name, "a string");
  if (field.kind == Kind::kString) return write_field(field.number, value.text(), out);
  const auto bytes = field.kind == Kind::kId ? decode_hex(value.text()) : decode_any_base64(value);
  if (!bytes) throw_mistyped(value, field.name, field.kind == Kind::kId ? "hexadecimal" : "Base64");
  write_field(field.number, *bytes, out);
}

using MessageEncoder = void (*)(const Message& type, JsonValue object, std::string& out);

void encode_field(const Field& field, JsonValue value, MessageEncoder encode_message, std::string& out) {
  const auto encode_one = [&](JsonValue one) {
    if (field.message == nullptr) return encode_plain(field, one, out);
    if (one.kind() != JsonKind::kObject && !one.is_null()) throw_mistyped(one, field.name, "an object");
    const std::size_t start = begin_field(field.number, out);
    encode_message(*field.message, one, out);
    end_field(start, out);
  };
  if (!field.is(kRepeated)) return encode_one(value);
  if (value.kind() != JsonKind::kArray) throw_mistyped(value, field.name, "an array");
  const WireType type = wire_type_of(field.kind);
  if (type == WireType::kBytes) {
    for (const JsonValue element : value) encode_one(element);
    return;
  }
  const std::size_t start = begin_field(field.number, out);
  for (const JsonValue element : value) write_scalar(type, bits_of(field, element), out);
  end_field(start, out);
}

bool is_json_name_of(std::string_view key, std::string_view name) {
  if (key == name) return true;
  std::size_t at = 0;
  for (std::size_t i = 0; i < name.size(); ++i, ++at) {
    const int expected = name[i] == '_' ? name[i + 1] - 'a' + 'A' : name[i];
    if (at == key.size() || key[at] != expected) return false;
    if (name[i] == '_') ++i;
  }
  return at == key.size();
}

void encode_collection(JsonValue collection, std::string& out) {
  const bool is_array = collection.kind() == JsonKind::kArray;
  const std::size_t start = begin_field(is_array ? kArrayValue : kMapValue, out);
  for (const JsonValue element : collection) is_array ? encode_any_value(1, element, out) : encode_attribute(1, element, out);
  end_field(start, out);
}

// Returns false, and writes nothing, if the object is an ordinary map.
bool encode_tagged(JsonValue object, std::string& out) {
  auto member = object.begin();
  if (member == object.end()) return false;
  const JsonValue value = *member;
  if (++member != object.end()) return false;
  if (value.key() == kMapTag && value.kind() == JsonKind::kObject) {
    encode_collection(value, out);
    return true;
  }
  if (value.key() == kDoubleTag) {
    const auto real = parse_whole_text<double>(value.text());
    if (real) write_field(kDoubleValue, WireType::kFixed64, std::bit_cast<std::uint64_t>(*real), out);
    return real.has_value();
  }
  const auto bytes = value.key() == kBytesTag || value.key() == kProtobufTag ? decode_any_base64(value) : std::nullopt;
  if (bytes && value.key() == kBytesTag) write_field(kBytesValue, *bytes, out);
  if (bytes && value.key() == kProtobufTag) out += *bytes;
  return bytes.has_value();
}

void encode_number(JsonValue value, std::string& out) {
  if (const auto whole = value.as_int64()) return write_field(kIntValue, WireType::kVarint, static_cast<std::uint64_t>(*whole), out);
  const bool is_integer = value.text().find_first_not_of("-0123456789") == std::string_view::npos;
  const auto real = is_integer ? std::nullopt : parse_whole_text<double>(value.text());
  if (real) return write_field(kDoubleValue, WireType::kFixed64, std::bit_cast<std::uint64_t>(*real), out);
  write_field(kStringValue, value.text(), out);
}

void encode_event_field(const Field& field, JsonValue event, std::string& out) {
  const JsonValue value = event[field.event_name()];
  if (field.message == &kAnyValue) {
    const JsonValue body = has_value(event[kMessageMember]) ? event[kMessageMember] : value;
    if (body.exists()) encode_any_value(field.number, body, out);
  } else if (has_value(value) && field.message == &kKeyValue) {
    if (value.kind() != JsonKind::kObject) throw_mistyped(value, field.name, "an object");
    for (const JsonValue member : value) encode_attribute(field.number, member, out);
  } else if (has_value(value)) {
    // as_int and as_double share a member.
    if (field.is(kOneOf) && (field.kind == Kind::kDouble) == value.as_int64().has_value()) return;
    encode_field(field, value, encode_event_members, out);
  }
}

}  // namespace

std::optional<std::string> decode_hex(std::string_view text) {
  if (text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (const char* at = text.data(); at != text.data() + text.size(); at += 2) {
    unsigned char byte = 0;
    if (std::from_chars(at, at + 2, byte, 16).ptr != at + 2) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

void encode_otlp_json(const Message& type, JsonValue object, std::string& out) {
  for (const JsonValue member : object) {
    const auto field = std::ranges::find_if(type.fields, [&](const Field& one) { return is_json_name_of(member.key(), one.name); });
    if (field != type.fields.end() && !member.is_null()) encode_field(*field, member, encode_otlp_json, out);
  }
}

void encode_any_value(std::uint32_t number, JsonValue value, std::string& out) {
  const std::size_t start = begin_field(number, out);
  const JsonKind kind = value.kind();
  if (kind == JsonKind::kString) write_field(kStringValue, value.text(), out);
  if (kind == JsonKind::kBool) write_field(kBoolValue, WireType::kVarint, value.as_bool() == true ? 1 : 0, out);
  if (kind == JsonKind::kNumber) encode_number(value, out);
  if (kind == JsonKind::kArray || (kind == JsonKind::kObject && !encode_tagged(value, out))) encode_collection(value, out);
  end_field(start, out);
}

void encode_attribute(std::uint32_t number, JsonValue member, std::string& out) {
  const std::size_t start = begin_field(number, out);
  write_field(1, member.key(), out);
  encode_any_value(2, member, out);
  end_field(start, out);
}

void encode_event_members(const Message& type, JsonValue event, std::string& out) {
  for (const Field& field : type.fields) {
    if (field.is(kInline)) {
      const std::size_t start = begin_field(field.number, out);
      encode_event_members(*field.message, event, out);
      end_field(start, out);
    } else if (!field.is(kChildren)) {
      encode_event_field(field, event, out);
    }
  }
  const JsonValue unknown = event[type.unknown_name];
  if (!has_value(unknown)) return;
  const auto bytes = decode_any_base64(unknown);
  if (!bytes) throw_mistyped(unknown, type.unknown_name, "Base64");
  out += *bytes;
}

}  // namespace sluice::otlp
