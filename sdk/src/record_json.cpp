// SPDX-License-Identifier: Apache-2.0
#include <sluice/record_json.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include <boost/json/basic_parser_impl.hpp>
#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>

namespace sluice {
namespace {

struct IgnoringJsonHandler {
  using Code = boost::json::error_code;
  using Text = boost::json::string_view;
  // NOLINTBEGIN(readability-identifier-naming): the names are the parser's.
  static constexpr std::size_t max_object_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_array_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_key_size = static_cast<std::size_t>(-1);
  static constexpr std::size_t max_string_size = static_cast<std::size_t>(-1);
  // NOLINTEND(readability-identifier-naming)

  static bool on_document_begin(Code&) { return true; }
  static bool on_document_end(Code&) { return true; }
  static bool on_object_begin(Code&) { return true; }
  static bool on_object_end(std::size_t, Code&) { return true; }
  static bool on_array_begin(Code&) { return true; }
  static bool on_array_end(std::size_t, Code&) { return true; }
  static bool on_key_part(Text, std::size_t, Code&) { return true; }
  static bool on_key(Text, std::size_t, Code&) { return true; }
  static bool on_string_part(Text, std::size_t, Code&) { return true; }
  static bool on_string(Text, std::size_t, Code&) { return true; }
  static bool on_number_part(Text, Code&) { return true; }
  static bool on_int64(std::int64_t, Text, Code&) { return true; }
  static bool on_uint64(std::uint64_t, Text, Code&) { return true; }
  static bool on_double(double, Text, Code&) { return true; }
  static bool on_bool(bool, Code&) { return true; }
  static bool on_null(Code&) { return true; }
  static bool on_comment_part(Text, Code&) { return true; }
  static bool on_comment(Text, Code&) { return true; }
};

void append_json_name(std::string_view name, std::string& out) {
  if (out.back() != '{') out.push_back(',');
  out.append("\"").append(name).append("\":");
}

void append_json_text(std::string_view name, std::string_view text, std::string& out) {
  append_json_name(name, out);
  append_json_string(text, out);
}

void append_json_number(std::string_view name, std::int64_t number, std::string& out) {
  append_json_name(name, out);
  out.append(std::to_string(number));
}

void append_json_number(std::string_view name, std::uint64_t number, std::string& out) {
  append_json_name(name, out);
  out.append(std::to_string(number));
}

// Bytes are text under `name` if they are UTF-8, else Base64 under `name`_base64.
void append_json_bytes(const std::string& name, std::string_view bytes, std::string& out) {
  if (is_utf8(bytes)) {
    append_json_text(name, bytes, out);
    return;
  }
  append_json_name(name + "_base64", out);
  out.append("\"").append(base64_encode(bytes)).append("\"");
}

bool append_nested_payload(const Record& record, std::string& out) {
  const std::string_view payload = record.payload_or_empty();
  if (record.format() != Format::kJson) {
    if (record.format() != Format::kText && record.format() != Format::kRaw) return false;
    // Plain log lines should not cost an exception each.
    const std::size_t last = payload.find_last_not_of(" \t\r\n");
    if (last == std::string_view::npos || (payload[last] != '}' && payload[last] != ']')) return false;
  }
  try {
    JsonDocument document;
    const JsonValue value = document.parse(payload);
    // A nested null would read as a tombstone.
    if (value.is_null()) return false;
    append_json_name("payload", out);
    value.append_json(out);
    return true;
  } catch (const RecordError&) {
    return false;
  }
}

std::string record_id_hex(const Record& record) {
  static constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex;
  for (const std::uint64_t word : {record.id_high(), record.id_low()}) {
    for (int shift = 60; shift >= 0; shift -= 4) hex.push_back(kDigits[word >> shift & 15]);
  }
  return hex;
}

}  // namespace

bool is_valid_json(std::string_view text, std::size_t depth_max) {
  boost::json::parse_options options;
  options.max_depth = depth_max;
  boost::json::basic_parser<IgnoringJsonHandler> parser(options);
  boost::json::error_code error;
  const std::size_t taken = parser.write_some(false, text.data(), text.size(), error);
  return !error && parser.done() && taken == text.size();
}

void append_event_json(const Batch& batch, const Record& record, std::string& out) {
  const std::string_view payload = record.payload_or_empty();
  const std::string_view json = payload.substr(payload.starts_with("\xEF\xBB\xBF") ? 3 : 0);
  if (!json.empty() && is_valid_json(json, kJsonNestingMax)) {
    // In valid JSON, a line break is only ever white space.
    const auto start = static_cast<std::ptrdiff_t>(out.size());
    out.append(json);
    out.erase(std::remove_if(out.begin() + start, out.end(), [](char c) { return c == '\n' || c == '\r'; }), out.end());
  } else if (record.is_tombstone() || !is_utf8(payload)) {
    append_record_json(batch, record, out);
  } else {
    out.push_back('{');
    append_json_text("message", payload, out);
    out.push_back('}');
  }
}

std::string format_name(Format format) {
  static constexpr std::array<std::string_view, 7> kNames{"raw", "json", "text", "csv", "avro", "protobuf", "flatbuffers"};
  const auto index = static_cast<std::size_t>(format);
  return index < kNames.size() ? std::string(kNames[index]) : "format-" + std::to_string(index);
}

void append_record_json(const Batch& batch, const Record& record, std::string& out) {
  append_record_json(batch, record, false, out);
}

void append_record_json(const Batch& batch, const Record& record, bool nested_payload, std::string& out) {
  out.push_back('{');
  append_json_text("id", dedup_key(batch, record), out);
  append_json_text("record_id", record_id_hex(record), out);
  append_json_text("stream", batch.stream(), out);
  append_json_text("topic", batch.topic(), out);
  append_json_number("partition", std::uint64_t{batch.partition()}, out);
  append_json_number("incarnation", batch.incarnation(), out);
  append_json_number("offset", record.offset(), out);
  if ((record.abi().flags & SLUICE_RECORD_IS_PART) != 0) append_json_number("part", std::uint64_t{record.abi().part_index}, out);
  append_json_number("timestamp_us", record.timestamp_us(), out);
  if (record.origin_timestamp_us() != 0) append_json_number("origin_timestamp_us", record.origin_timestamp_us(), out);
  append_json_text("format", format_name(record.format()), out);
  if (record.schema_id() != 0) append_json_number("schema_id", std::uint64_t{record.schema_id()}, out);
  if (record.has_key()) append_json_bytes("key", record.key_or_empty(), out);
  if (!record.headers().empty()) {
    append_json_name("headers", out);
    out.push_back('[');
    for (const Header& header : record.headers()) {
      if (out.back() == '}') out.push_back(',');
      out.push_back('{');
      append_json_text("name", header.name(), out);
      append_json_bytes("value", header.value(), out);
      out.push_back('}');
    }
    out.push_back(']');
  }
  if (record.is_tombstone()) {
    append_json_name("payload", out);
    out.append("null");
  } else if (!nested_payload || !append_nested_payload(record, out)) {
    append_json_bytes("payload", record.payload_or_empty(), out);
  }
  out.push_back('}');
}

}  // namespace sluice
