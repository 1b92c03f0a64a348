// SPDX-License-Identifier: Apache-2.0
#include "request_body.hpp"

#include <algorithm>
#include <iterator>

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <sluice/gzip.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/record_json.hpp>
#include <sluice/utf8.hpp>

namespace sluice::http_sink {
namespace {

constexpr std::size_t kPayloadDepthMax = 256;

[[noreturn]] void throw_unrepresentable(const char* code, const char* text) {
  throw RecordError(code, text,
                    {.hint = "set record_envelope = true with format individual, ndjson or json_array, which can then carry any record"});
}

std::string_view required_payload(const Record& record) {
  if (record.is_tombstone()) throw_unrepresentable("http.no_payload", "the record is a tombstone, so it has no payload to send");
  return record.payload_or_empty();
}

// Appends exactly one JSON value on one line, so that a payload can neither add records to the batch nor break it.
void append_payload_json(std::string_view payload, std::string& body) {
  if (payload.starts_with("\xEF\xBB\xBF")) payload.remove_prefix(3);
  const boost::json::string_view text(payload.data(), payload.size());
  boost::json::monotonic_resource memory;
  boost::json::parse_options options;
  options.max_depth = kPayloadDepthMax;
  boost::json::error_code error;
  if (!is_valid_json(payload, kPayloadDepthMax)) boost::json::parse(text, error, &memory, options);
  if (error == boost::json::error::too_deep) throw_unrepresentable("http.bad_payload", "the payload is nested more than 256 levels deep");
  if (error) {
    body += boost::json::serialize(text);
    return;
  }
  // Copying keeps every digit of a number. In valid JSON a line break is only ever white space.
  std::ranges::remove_copy_if(payload, std::back_inserter(body), [](char c) { return c == '\n' || c == '\r'; });
}

void append_batch_element(const HttpSinkConfig& config, const Batch& batch, const Record& record, std::string& body) {
  if (config.mode != Mode::kText && (config.record_envelope || !config.payload_only))
    return append_record_json(batch, record, config.nested_payload, body);
  std::string_view payload = required_payload(record);
  if (!is_utf8(payload)) throw_unrepresentable("http.bad_payload", "the payload is not UTF-8 text");
  if (config.mode != Mode::kText) return append_payload_json(payload, body);
  if (payload.ends_with('\n')) payload.remove_suffix(1);
  if (payload.ends_with('\r')) payload.remove_suffix(1);
  if (payload.find_first_of("\r\n") != std::string_view::npos) {
    throw_unrepresentable("http.bad_payload", "the payload contains a line break, so format text would split it into several records");
  }
  body += payload;
}

std::uint32_t encode_batch(const HttpSinkConfig& config, const Batch& batch, std::uint32_t first, std::uint32_t count, std::string& body) {
  const bool is_array = config.mode == Mode::kJsonArray;
  body = config.body_prefix;
  JsonWriter json(body);
  if (is_array) json.begin_array();
  std::uint32_t encoded = 0;
  for (; encoded < std::min(count, config.max_records); ++encoded) {
    const std::size_t before = body.size();
    try {
      append_batch_element(config, batch, batch[first + encoded], json.next_value());
    } catch (const RecordError&) {
      if (encoded == 0) throw;
      body.resize(before);
      break;
    }
    if (!is_array) body.push_back('\n');
    const std::size_t closing_bytes = (is_array ? 1 : 0) + config.body_suffix.size();
    if (encoded > 0 && body.size() + closing_bytes > config.max_bytes.bytes) {
      body.resize(before);
      break;
    }
  }
  if (is_array) json.end_array();
  body += config.body_suffix;
  return encoded;
}

}  // namespace

std::uint32_t encode_body(const HttpSinkConfig& config, const Batch& batch, std::uint32_t first, std::uint32_t count, std::string& body) {
  std::uint32_t encoded = 1;
  if (config.mode == Mode::kIndividual && config.record_envelope) {
    body.clear();
    append_record_json(batch, batch[first], config.nested_payload, body);
  } else if (config.mode == Mode::kIndividual) {
    body.assign(required_payload(batch[first]));
  } else {
    encoded = encode_batch(config, batch, first, count, body);
  }
  if (config.compression == Compression::kGzip) body = gzip_compress(body);
  return encoded;
}

std::vector<std::string> encode_lines(const HttpSinkConfig& config, const Batch& batch, std::uint32_t first, std::uint32_t count) {
  std::vector<std::string> lines(count);
  for (std::uint32_t i = 0; i < count; ++i) append_batch_element(config, batch, batch[first + i], lines[i]);
  return lines;
}

std::string_view content_type_of(Mode mode, Format first_record) {
  if (mode == Mode::kNdjson) return "application/x-ndjson";
  if (mode == Mode::kJsonArray) return "application/json";
  if (mode == Mode::kText || first_record == Format::kText) return "text/plain; charset=utf-8";
  if (first_record == Format::kJson) return "application/json";
  return first_record == Format::kCsv ? "text/csv" : "application/octet-stream";
}

}  // namespace sluice::http_sink
