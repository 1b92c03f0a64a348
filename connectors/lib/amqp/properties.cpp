// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/amqp/properties.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <vector>

#include <sluice/base64.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>

namespace sluice::amqp {
namespace {

using Properties = amqp_basic_properties_t;

struct TextProperty {
  std::string_view header;
  amqp_flags_t flag;
  amqp_bytes_t Properties::* member;
};
constexpr TextProperty kTextProperties[] = {
    {"amqp.content_type", AMQP_BASIC_CONTENT_TYPE_FLAG, &Properties::content_type},
    {"amqp.content_encoding", AMQP_BASIC_CONTENT_ENCODING_FLAG, &Properties::content_encoding},
    {"amqp.correlation_id", AMQP_BASIC_CORRELATION_ID_FLAG, &Properties::correlation_id},
    {"amqp.reply_to", AMQP_BASIC_REPLY_TO_FLAG, &Properties::reply_to},
    {"amqp.expiration", AMQP_BASIC_EXPIRATION_FLAG, &Properties::expiration},
    {"amqp.message_id", AMQP_BASIC_MESSAGE_ID_FLAG, &Properties::message_id},
    {"amqp.type", AMQP_BASIC_TYPE_FLAG, &Properties::type},
    {"amqp.app_id", AMQP_BASIC_APP_ID_FLAG, &Properties::app_id},
};
constexpr std::string_view kPriorityHeader = "amqp.priority";
constexpr std::string_view kTimestampHeader = "amqp.timestamp";
constexpr std::string_view kTypedHeaders = "amqp.typed_headers";
// The broker accepts only the publisher's own name as this property, so it is published as an application's header.
constexpr std::string_view kUserHeader = "amqp.user_id";
// RabbitMQ takes CC and BCC as further routing keys.
constexpr std::string_view kUnsentHeaders[] = {kExchangeHeader, kRoutingKeyHeader, kRedeliveredHeader, kTypedHeaders, "CC", "BCC"};

std::span<const amqp_table_entry_t> entries_of(const amqp_table_t& table) {
  return {table.entries, static_cast<std::size_t>(table.num_entries)};
}

// The protocol has seconds, but some publishers write milliseconds, microseconds or nanoseconds. Returns 0 for a time after 2262.
std::int64_t microseconds_of(std::uint64_t timestamp) {
  if (timestamp > INT64_MAX) return 0;
  const auto value = static_cast<std::int64_t>(timestamp);
  if (value < 100'000'000'000) return value * 1'000'000;
  if (value < 100'000'000'000'000) return value * 1000;
  return value < 100'000'000'000'000'000 ? value : value / 1000;
}

void write_float(double value, JsonWriter& json) {
  if (std::isfinite(value)) {
    json.number(value);
  } else {
    json.string(std::to_string(value));
  }
}

void write_field(const amqp_field_value_t& field, JsonWriter& json) {
  const auto& value = field.value;
  // clang-format off
  switch (field.kind) {
    case AMQP_FIELD_KIND_BOOLEAN: json.boolean(value.boolean != 0); break;
    case AMQP_FIELD_KIND_I8: json.number(value.i8); break;
    case AMQP_FIELD_KIND_U8: json.number(value.u8); break;
    case AMQP_FIELD_KIND_I16: json.number(value.i16); break;
    case AMQP_FIELD_KIND_U16: json.number(value.u16); break;
    case AMQP_FIELD_KIND_I32: json.number(value.i32); break;
    case AMQP_FIELD_KIND_U32: json.number(value.u32); break;
    case AMQP_FIELD_KIND_I64: json.number(value.i64); break;
    case AMQP_FIELD_KIND_U64: case AMQP_FIELD_KIND_TIMESTAMP: json.number(value.u64); break;
    case AMQP_FIELD_KIND_F32: write_float(value.f32, json); break;
    case AMQP_FIELD_KIND_F64: write_float(value.f64, json); break;
    case AMQP_FIELD_KIND_DECIMAL:
      json.raw(std::to_string(static_cast<std::int32_t>(value.decimal.value)) + "e-" + std::to_string(value.decimal.decimals));
      break;
    case AMQP_FIELD_KIND_UTF8: json.string(as_valid_utf8(text_of(value.bytes))); break;
    case AMQP_FIELD_KIND_BYTES: json.string(base64_encode(text_of(value.bytes))); break;
    case AMQP_FIELD_KIND_ARRAY:
      json.begin_array();
      for (const auto& item : std::span(value.array.entries, static_cast<std::size_t>(value.array.num_entries))) write_field(item, json);
      json.end_array();
      break;
    case AMQP_FIELD_KIND_TABLE:
      json.begin_object();
      for (const auto& entry : entries_of(value.table)) write_field(entry.value, json.key(as_valid_utf8(text_of(entry.key))));
      json.end_object();
      break;
    default: json.null();
  }
  // clang-format on
}

std::string header_text(const amqp_field_value_t& field) {
  if (field.kind == AMQP_FIELD_KIND_UTF8 || field.kind == AMQP_FIELD_KIND_BYTES) return std::string(text_of(field.value.bytes));
  std::string text;
  JsonWriter json(text);
  write_field(field, json);
  return text;
}

// `bytes_max` is at least the size of the encoded table.
void read_headers(const amqp_table_t& table, std::size_t bytes_max, QueueMessage& message) {
  std::vector<amqp_table_entry_t> typed;
  for (const amqp_table_entry_t& entry : entries_of(table)) {
    message.headers.emplace_back(as_valid_utf8(text_of(entry.key)), header_text(entry.value));
    if (entry.value.kind != AMQP_FIELD_KIND_UTF8) typed.push_back(entry);
  }
  if (typed.empty()) return;
  amqp_table_t subset{static_cast<int>(typed.size()), typed.data()};
  std::string encoded(bytes_max, '\0');
  std::size_t size = 0;
  if (amqp_encode_table(bytes_of(encoded), &subset, &size) < 0) return;
  message.headers.emplace_back(kTypedHeaders, base64_encode(std::string_view(encoded).substr(0, size)));
}

[[noreturn]] void reject_header(const Header& header, std::string_view problem) {
  throw RecordError("amqp.record_rejected", "header " + std::string(header.name()) + " " + std::string(problem),
                    {.hint = "remove the header, or set forward_headers = false"});
}

template <typename Number>
Number header_number(const Header& header) {
  Number number = 0;
  const char* const end = header.value().data() + header.value().size();
  const auto parsed = std::from_chars(header.value().data(), end, number);
  if (parsed.ec != std::errc() || parsed.ptr != end) reject_header(header, "is not a number in the property's range");
  return number;
}

// Returns false if the header names no property.
bool set_property(const Header& header, std::int64_t time_us, Properties& properties) {
  if (header.name() == kPriorityHeader) {
    properties._flags |= AMQP_BASIC_PRIORITY_FLAG;
    properties.priority = header_number<std::uint8_t>(header);
    return true;
  }
  if (header.name() == kTimestampHeader) {
    // The publisher's own unit is kept, unless a step has given the record another time.
    const auto timestamp = header_number<std::uint64_t>(header);
    if (microseconds_of(timestamp) == time_us || microseconds_of(timestamp) == 0) properties.timestamp = timestamp;
    return true;
  }
  const auto* const property = std::ranges::find(kTextProperties, header.name(), &TextProperty::header);
  if (property == std::end(kTextProperties)) return false;
  if (header.value().size() > kShortStringMax) reject_header(header, "is longer than 255 bytes");
  properties._flags |= property->flag;
  properties.*property->member = bytes_of(header.value());
  return true;
}

}  // namespace

void read_properties(std::string_view encoded, Decoder& decoder, QueueMessage& message) {
  const std::optional<Properties> properties = decoder.properties(encoded);
  if (!properties) {
    message.problem = "the message's properties are invalid, or its headers hold more than 1000 tables and arrays";
    message.headers.emplace_back("amqp.properties", base64_encode(encoded));
    return;
  }
  const auto has = [&](amqp_flags_t flag) { return (properties->_flags & flag) != 0; };
  if (has(AMQP_BASIC_HEADERS_FLAG)) read_headers(properties->headers, encoded.size(), message);
  for (const TextProperty& property : kTextProperties) {
    if (has(property.flag)) message.headers.emplace_back(property.header, text_of(*properties.*property.member));
  }
  if (has(AMQP_BASIC_USER_ID_FLAG)) message.headers.emplace_back(kUserHeader, text_of(properties->user_id));
  if (has(AMQP_BASIC_PRIORITY_FLAG)) message.headers.emplace_back(kPriorityHeader, std::to_string(properties->priority));
  if (has(AMQP_BASIC_TIMESTAMP_FLAG)) {
    message.headers.emplace_back(kTimestampHeader, std::to_string(properties->timestamp));
    message.timestamp_us = microseconds_of(properties->timestamp);
  }
}

std::string_view PropertyWriter::encode(std::span<const Header> headers, const Defaults& defaults, std::size_t frame_max) {
  Properties properties{};
  properties._flags = AMQP_BASIC_DELIVERY_MODE_FLAG | AMQP_BASIC_MESSAGE_ID_FLAG | AMQP_BASIC_TIMESTAMP_FLAG;
  if (!defaults.content_type.empty()) properties._flags |= AMQP_BASIC_CONTENT_TYPE_FLAG;
  properties.delivery_mode = AMQP_DELIVERY_PERSISTENT;
  properties.message_id = bytes_of(defaults.message_id);
  properties.content_type = bytes_of(defaults.content_type);
  properties.timestamp = static_cast<std::uint64_t>(std::max<std::int64_t>(defaults.time_us, 0) / 1'000'000);

  std::string typed_table;
  for (const Header& header : headers) {
    if (header.name() == kTypedHeaders) typed_table = base64_decode(header.value()).value_or("");
  }
  // A header whose text a step has changed is not found here, and is sent as a string.
  std::map<std::pair<std::string_view, std::string>, amqp_field_value_t> typed;
  if (const auto table = decoder_.table(typed_table)) {
    for (const auto& entry : entries_of(*table)) typed.emplace(std::pair(text_of(entry.key), header_text(entry.value)), entry.value);
  }

  std::vector<amqp_table_entry_t> entries;
  for (const Header& header : headers) {
    if (std::ranges::count(kUnsentHeaders, header.name()) > 0 || set_property(header, defaults.time_us, properties)) continue;
    if (header.name().size() > kShortStringMax) reject_header(header, "has a name of more than 255 bytes");
    const auto found = typed.empty() ? typed.end() : typed.find({header.name(), std::string(header.value())});
    const amqp_field_value_t text{.kind = AMQP_FIELD_KIND_UTF8, .value = {.bytes = bytes_of(header.value())}};
    entries.push_back({bytes_of(header.name()), found != typed.end() ? found->second : text});
  }
  if (!entries.empty()) properties._flags |= AMQP_BASIC_HEADERS_FLAG;
  properties.headers = {static_cast<int>(entries.size()), entries.data()};

  buffer_.resize(frame_max - kFrameOverhead - kContentHeaderOverhead);
  const int size = amqp_encode_properties(AMQP_BASIC_CLASS, &properties, bytes_of(buffer_));
  if (size >= 0) return {buffer_.data(), static_cast<std::size_t>(size)};
  throw RecordError("amqp.record_rejected", "the headers do not fit the broker's frames of " + std::to_string(frame_max) + " bytes",
                    {.hint = "remove some headers, or set forward_headers = false"});
}

}  // namespace sluice::amqp
