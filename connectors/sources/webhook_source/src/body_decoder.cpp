// SPDX-License-Identifier: Apache-2.0
#include "body_decoder.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include <sluice/gzip.hpp>
#include <sluice/http_request_head.hpp>
#include <sluice/json_document.hpp>
#include <sluice/line_decoder.hpp>
#include <sluice/outcome.hpp>
#include <sluice/record_json.hpp>
#include <sluice/utf8.hpp>

#include "form.hpp"
#include "joined_objects.hpp"

namespace sluice::webhook_source {
namespace {

struct MediaType {
  bool is_json = false;
  bool is_text = false;
  bool is_lines = false;
  bool is_form = false;
  std::string charset{};
};

MediaType media_type_of(const HttpPost& post) {
  MediaType type;
  const auto headers = post.values_of("Content-Type");
  const auto parts = split_http_list(headers.empty() ? "" : headers.front(), ';');
  if (parts.empty()) return type;
  type.is_json = parts.front().find("json") != std::string::npos;
  type.is_lines = parts.front().ends_with("ndjson") || parts.front().find("jsonl") != std::string::npos;
  type.is_form = parts.front() == "application/x-www-form-urlencoded";
  // XML declares its own encoding, which a conversion would make wrong.
  type.is_text = type.is_json || (parts.front().starts_with("text/") && parts.front() != "text/xml");
  for (const std::string& part : parts) {
    if (part.starts_with("charset=")) type.charset = part.substr(part.find('=') + 1);
  }
  std::erase(type.charset, '"');
  return type;
}

std::string detect_body_encoding(const std::string& charset, std::string_view body) {
  // A sender may choose only common converters, and no iconv options.
  static constexpr auto kLegacy =
      std::to_array<std::string_view>({"iso-8859-", "windows-125", "shift_jis", "euc-jp", "euc-kr", "gbk", "gb18030", "big5"});
  if (!is_http_header_name(charset)) return "auto";
  if (charset == "utf-16le" || charset == "utf-16be") return charset;
  const bool is_legacy = std::ranges::any_of(kLegacy, [&](std::string_view family) { return charset.starts_with(family); });
  // Some HTTP libraries label all text ISO-8859-1, so valid UTF-8 overrides the label.
  return is_legacy && !is_utf8(body) ? charset : "auto";
}

std::variant<DecodedBody, HttpAnswer> split_lines(const WebhookConfig& config, std::string_view body, const std::string& encoding) {
  DecodedBody decoded{.declared_json = true};
  LineDecoder lines({.max_line_bytes = body.size(), .encoding = encoding});
  lines.feed(body);
  lines.finish();
  while (const auto line = lines.next()) {
    if (line->text.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    if (decoded.payloads.size() == config.queue_records) {
      return HttpAnswer{413, fmt::format("the body has more lines than queue_records ({})", config.queue_records)};
    }
    decoded.payloads.emplace_back(line->text);
  }
  return decoded;
}

std::variant<DecodedBody, HttpAnswer> split_array(const WebhookConfig& config, JsonValue array) {
  DecodedBody decoded{.declared_json = true};
  for (const JsonValue item : array) {
    if (decoded.payloads.size() == config.queue_records) {
      return HttpAnswer{413, fmt::format("the array has more items than queue_records ({})", config.queue_records)};
    }
    item.append_json(decoded.payloads.emplace_back());
  }
  return decoded;
}

// Senders often give JSON a wrong media type, so the content comes first.
std::variant<DecodedBody, HttpAnswer> split_by_content(const WebhookConfig& config, const MediaType& type, std::string body) {
  const std::string_view text = std::string_view(body).substr(std::min(body.find_first_not_of(" \t\r\n"), body.size()));
  if (text.starts_with('[')) {
    try {
      JsonDocument document;
      return split_array(config, document.parse(text));
    } catch (const RecordError&) {  // NOLINT(bugprone-empty-catch): the body is then one record
    }
  }
  const std::string_view first_line = text.substr(0, text.find('\n'));
  if (text.starts_with('{') && first_line.size() < text.size() && is_valid_json(first_line, kJsonNestingMax))
    return split_lines(config, text, "binary");
  std::optional<std::string> form = type.is_form ? form_to_json(body) : std::nullopt;
  DecodedBody decoded{.declared_json = true};
  decoded.payloads.push_back(form ? *std::move(form) : std::move(body));
  return decoded;
}

// Splits a body further that has become a single record.
std::variant<DecodedBody, HttpAnswer> split_objects(const WebhookConfig& config, std::variant<DecodedBody, HttpAnswer> result) {
  auto* const decoded = std::get_if<DecodedBody>(&result);
  if (decoded == nullptr || decoded->payloads.size() != 1) return result;
  const auto objects = split_joined_objects(decoded->payloads.front());
  if (objects.size() > config.queue_records)
    return HttpAnswer{413, fmt::format("the body has more objects than queue_records ({})", config.queue_records)};
  if (!objects.empty()) decoded->payloads = std::vector<std::string>(objects.begin(), objects.end());
  return result;
}

std::variant<DecodedBody, HttpAnswer> split_body(const WebhookConfig& config, const MediaType& type, std::string_view body) {
  const std::string encoding = config.encoding == "auto" ? detect_body_encoding(type.charset, body) : config.encoding;
  if (config.mode == Mode::kNdjson) return split_lines(config, body, encoding);
  if (config.mode == Mode::kAuto && type.is_lines) return split_objects(config, split_lines(config, body, encoding));
  const bool converts = config.encoding == "auto" ? type.is_text : config.encoding != "binary";
  std::string text = converts ? decode_text(body, encoding) : std::string(body);
  if (config.mode == Mode::kAuto) return split_objects(config, split_by_content(config, type, std::move(text)));
  DecodedBody decoded{.declared_json = type.is_json};
  decoded.payloads.push_back(std::move(text));
  return decoded;
}

}  // namespace

std::variant<DecodedBody, HttpAnswer> decode_body(const WebhookConfig& config, const HttpPost& post) {
  const auto& codings = post.content_codings;
  try {
    if (codings.empty()) return split_body(config, media_type_of(post), post.body);
    if (codings.size() > 1 || (codings.front() != "gzip" && codings.front() != "x-gzip")) {
      return HttpAnswer{415, fmt::format("Content-Encoding {} is not supported; use gzip or no compression", fmt::join(codings, ", "))};
    }
    return split_body(config, media_type_of(post), gzip_decompress(post.body, config.max_decompressed_body.bytes));
  } catch (const GzipError& error) {
    if (error.cause() != GzipError::Cause::kTooLarge) return HttpAnswer{400, fmt::format("cannot decompress the body: {}", error.what())};
    return HttpAnswer{413,
                      fmt::format("the decompressed body exceeds max_decompressed_body ({} bytes)", config.max_decompressed_body.bytes)};
  } catch (const TextError& error) {
    return HttpAnswer{415,
                      fmt::format("cannot read the body as text: {}; send UTF-8, with Content-Encoding: gzip if compressed", error.what())};
  }
}

}  // namespace sluice::webhook_source
