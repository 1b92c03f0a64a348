// SPDX-License-Identifier: Apache-2.0
#include "to_json.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <optional>

#include <sluice/base64.hpp>
#include <sluice/utf8.hpp>

namespace sluice::otlp {
namespace {

// Keeps an event within the 32 levels that the daemon parses, and ends the recursion.
constexpr unsigned kValueDepthMax = 24;
// Protobuf's own parsers have this limit.
constexpr unsigned kMessageDepthMax = 100;

void write_double(double value, JsonWriter& json) {
  if (!std::isfinite(value)) {
    json.string(std::isnan(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity");
    return;
  }
  std::string digits;
  JsonWriter(digits).number(value);
  json.raw(digits.find_first_of(".e") == std::string::npos ? digits + ".0" : digits);
}

void write_hex(std::string_view bytes, JsonWriter& json) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string& out = json.next_value();
  std::size_t at = out.size();
  out.append((2 * bytes.size()) + 2, '"');
  for (const unsigned char byte : bytes) {
    out[++at] = kDigits[byte >> 4];
    out[++at] = kDigits[byte & 15];
  }
}

void write_plain(Kind kind, const WireField& value, bool quotes_64_bits, JsonWriter& json) {
  const auto low = static_cast<std::uint32_t>(value.bits);
  const auto wide = [&](auto number) {
    std::array<char, 20> buffer{};
    const std::string_view digits(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), number).ptr);
    quotes_64_bits ? json.string(digits) : json.raw(digits);
  };
  switch (kind) {
    case Kind::kString:
      return write_text(value.bytes, json);
    case Kind::kId:
      return write_hex(value.bytes, json);
    case Kind::kDouble:
      return write_double(std::bit_cast<double>(value.bits), json);
    case Kind::kInt64:
    case Kind::kSfixed64:
      return wide(static_cast<std::int64_t>(value.bits));
    case Kind::kUint64:
    case Kind::kFixed64:
      return wide(value.bits);
    case Kind::kBytes:
    case Kind::kMessage:
      json.string(base64_encode(value.bytes));
      return;
    case Kind::kBool:
      json.boolean(value.bits != 0);
      return;
    case Kind::kInt32:
    case Kind::kSint32:
      json.number(static_cast<std::int32_t>(kind == Kind::kInt32 ? low : (low >> 1) ^ (0 - (low & 1))));
      return;
    case Kind::kUint32:
    case Kind::kFixed32:
      json.number(low);
  }
}

std::string camel_case(std::string_view name) {
  std::string camel;
  for (std::size_t i = 0; i < name.size(); ++i) camel += name[i] == '_' ? static_cast<char>(name[++i] - 'a' + 'A') : name[i];
  return camel;
}

void write_otlp_message(const MessageView& message, unsigned depth, JsonWriter& json) {
  if (depth > kMessageDepthMax) throw_invalid("a value is nested too deeply for OTLP/JSON");
  json.begin_object();
  for (const Field& field : message.type().fields) {
    if (!message.has(field) && depth > 0) continue;  // Fluent Bit refuses a request without its list
    json.key(camel_case(field.name));
    if (field.is(kRepeated)) json.begin_array();
    message.each(field, [&](const WireField& value) {
      if (field.message == nullptr) return write_plain(field.kind, value, /*quotes_64_bits=*/true, json);
      write_otlp_message({*field.message, value.bytes}, depth + 1, json);
    });
    if (field.is(kRepeated)) json.end_array();
  }
  json.end_object();
}

void write_any_value(std::string_view bytes, unsigned depth, JsonWriter& json);

// If the first field of `input` is bytes with this number, removes it and returns them. This spares the usual shapes a MessageView.
std::optional<std::string_view> take_leading(std::uint32_t number, std::string_view& input) {
  if (!input.starts_with(static_cast<char>((number << 3U) | static_cast<unsigned>(WireType::kBytes)))) return std::nullopt;
  return read_field(input).bytes;
}

// The text of an AnyValue that has nothing else.
std::optional<std::string_view> sole_text(std::string_view any_value) {
  const std::optional<std::string_view> text = take_leading(kStringValue, any_value);
  return any_value.empty() ? text : std::nullopt;
}

void write_pair(std::string_view key, std::string_view any_value, unsigned depth, JsonWriter& json) {
  is_utf8(key) ? json.key(key) : json.key(as_valid_utf8(key));
  write_any_value(any_value, depth, json);
}

void write_map(const MessageView& owner, const Field& pairs, unsigned depth, JsonWriter& json) {
  json.begin_object();
  owner.each(pairs, [&](const WireField& encoded) {
    std::string_view rest = encoded.bytes;
    const std::optional<std::string_view> key = take_leading(kKeyValue.fields[0].number, rest);
    const std::optional<std::string_view> value = take_leading(kKeyValue.fields[1].number, rest);
    if (rest.empty()) return write_pair(key.value_or(""), value.value_or(""), depth, json);
    const MessageView pair(kKeyValue, encoded.bytes);
    std::string buffer;
    write_pair(pair.single(kKeyValue.fields[0], buffer).bytes, pair.single(kKeyValue.fields[1], buffer).bytes, depth, json);
  });
  json.end_object();
}

void write_collection(const MessageView& collection, unsigned depth, JsonWriter& json) {
  const Field& values = collection.type().fields.front();
  if (values.message == &kAnyValue) {
    json.begin_array();
    collection.each(values, [&](const WireField& value) { write_any_value(value.bytes, depth + 1, json); });
    json.end_array();
    return;
  }
  bool looks_tagged = false;
  collection.each(values, [&](const WireField& pair) { looks_tagged = looks_tagged || last_field(pair.bytes, 1).bytes.starts_with('$'); });
  if (looks_tagged) json.begin_object().key(kMapTag);
  write_map(collection, values, depth + (looks_tagged ? 2 : 1), json);
  if (looks_tagged) json.end_object();
}

void write_any_value(std::string_view bytes, unsigned depth, JsonWriter& json) {
  if (const auto text = sole_text(bytes); text && depth <= kValueDepthMax) return write_text(*text, json);
  const MessageView any(kAnyValue, bytes);
  if (!any.unknown().empty() || depth > kValueDepthMax) {
    json.begin_object().key(kProtobufTag).string(base64_encode(bytes)).end_object();
    return;
  }
  const auto field = std::ranges::find_if(kAnyValue.fields, [&](const Field& one) { return any.has(one); });
  if (field == kAnyValue.fields.end()) {
    json.null();
    return;
  }
  std::string buffer;
  const WireField value = any.single(*field, buffer);
  if (field->message != nullptr) return write_collection({*field->message, value.bytes}, depth, json);
  const bool is_tagged = field->kind == Kind::kBytes || (field->kind == Kind::kDouble && !std::isfinite(std::bit_cast<double>(value.bits)));
  if (is_tagged) json.begin_object().key(field->kind == Kind::kBytes ? kBytesTag : kDoubleTag);
  write_plain(field->kind, value, /*quotes_64_bits=*/false, json);
  if (is_tagged) json.end_object();
}

void write_body(const Field& field, std::string_view bytes, JsonWriter& json) {
  if (const auto text = sole_text(bytes)) return write_text(*text, json.key(kMessageMember));
  const MessageView any(kAnyValue, bytes);
  const Field& text = kAnyValue.fields.front();
  if (!any.has(text) || !any.unknown().empty()) return write_any_value(bytes, 0, json.key(field.event_name()));
  std::string unused;
  write_text(any.single(text, unused).bytes, json.key(kMessageMember));
}

void write_event_value(const Field& field, const WireField& value, JsonWriter& json) {
  if (field.message == nullptr) return write_plain(field.kind, value, /*quotes_64_bits=*/false, json);
  json.begin_object();
  write_event_members({*field.message, value.bytes}, json);
  json.end_object();
}

}  // namespace

void write_text(std::string_view bytes, JsonWriter& json) {
  is_utf8(bytes) ? json.string(bytes) : json.string(as_valid_utf8(bytes));
}

std::string to_otlp_json(const Message& type, std::string_view bytes) {
  std::string text;
  JsonWriter json(text, JsonWriter::Text::kUnchecked);
  write_otlp_message({type, bytes}, 0, json);
  return text;
}

void write_event_members(const MessageView& message, JsonWriter& json) {
  std::string buffer;
  for (const Field& field : message.type().fields) {
    if (field.is(kChildren) || (!message.has(field) && !field.is(kAlways | kInline))) continue;
    if (field.is(kInline)) {
      write_event_members({*field.message, message.single(field, buffer).bytes}, json);
    } else if (field.message == &kKeyValue) {
      write_map(message, field, 0, json.key(field.event_name()));
    } else if (field.message == &kAnyValue) {
      write_body(field, message.single(field, buffer).bytes, json);
    } else if (field.is(kRepeated)) {
      json.key(field.event_name()).begin_array();
      message.each(field, [&](const WireField& value) { write_event_value(field, value, json); });
      json.end_array();
    } else {
      write_event_value(field, message.single(field, buffer), json.key(field.event_name()));
    }
  }
  if (!message.unknown().empty()) json.key(message.type().unknown_name).string(base64_encode(message.unknown()));
}

}  // namespace sluice::otlp
