// SPDX-License-Identifier: Apache-2.0
#include "log_record.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include <sluice/base64.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/otlp/from_json.hpp"

namespace sluice::otlp_sink {
namespace {

std::uint32_t log_field(std::string_view name) {
  return std::ranges::find(otlp::kLogRecord.fields, name, &otlp::Field::name)->number;
}

// Returns 0 for an unknown level.
unsigned severity_number_of(std::string_view level) {
  constexpr std::pair<std::string_view, unsigned> kPrefixes[] = {{"trace", 1},  {"debug", 5},  {"info", 9},  {"notice", 10},
                                                                 {"warn", 13},  {"err", 17},   {"crit", 18}, {"alert", 19},
                                                                 {"fatal", 21}, {"emerg", 21}, {"panic", 21}};
  for (const auto& [prefix, number] : kPrefixes) {
    if (std::ranges::equal(level.substr(0, prefix.size()), prefix, {}, [](unsigned char c) { return std::tolower(c); })) return number;
  }
  return 0;
}

void write_severity(JsonValue event, std::string& out) {
  const JsonValue level = event["level"].kind() == JsonKind::kString ? event["level"] : event["severity"];
  if (level.kind() != JsonKind::kString) return;
  otlp::write_field(log_field("severity_text"), level.text(), out);
  otlp::write_field(log_field("severity_number"), otlp::WireType::kVarint, severity_number_of(level.text()), out);
}

void write_id(JsonValue event, std::string_view name, std::size_t size, std::string& out) {
  const auto id = otlp::decode_hex(event[name].text());
  if (id && id->size() == size) otlp::write_field(log_field(name), *id, out);
}

void write_raw_body(otlp::AnyValueField kind, std::string_view bytes, std::string& out) {
  const std::size_t start = otlp::begin_field(log_field("body"), out);
  otlp::write_field(kind, bytes, out);
  otlp::end_field(start, out);
}

void write_time(std::string_view name, std::int64_t time_us, std::string& out) {
  constexpr std::uint64_t kLatestUs = UINT64_MAX / 1000;
  if (time_us < 0 || static_cast<std::uint64_t>(time_us) > kLatestUs) otlp::throw_invalid("the time is outside the years 1970 to 2554");
  otlp::write_field(log_field(name), otlp::WireType::kFixed64, static_cast<std::uint64_t>(time_us) * 1000, out);
}

}  // namespace

std::string encode_log_record(const Record& record, JsonValue event) {
  std::string out;
  write_time("time_unix_nano", record.event_time_us(), out);
  write_time("observed_time_unix_nano", record.timestamp_us(), out);
  if (!event.exists()) {
    write_raw_body(is_utf8(record.payload_or_empty()) ? otlp::kStringValue : otlp::kBytesValue, record.payload_or_empty(), out);
    return out;
  }
  write_severity(event, out);
  write_id(event, "trace_id", 16, out);
  write_id(event, "span_id", 8, out);
  const JsonValue message = event[otlp::kMessageMember];
  const auto bytes = message.exists() || !event["message_base64"].exists() ? std::nullopt : base64_decode(event["message_base64"].text());
  if (message.exists()) otlp::encode_any_value(log_field("body"), message, out);
  if (bytes) write_raw_body(otlp::kBytesValue, *bytes, out);
  const std::uint32_t attributes = log_field("attributes");
  for (const JsonValue member : event) {
    if (member.key() != (bytes ? "message_base64" : otlp::kMessageMember)) otlp::encode_attribute(attributes, member, out);
  }
  return out;
}

}  // namespace sluice::otlp_sink
