// SPDX-License-Identifier: Apache-2.0
#include "page.hpp"

#include <algorithm>
#include <utility>

#include <sluice/gzip.hpp>
#include <sluice/line_decoder.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/link.hpp>
#include <sluice/utf8.hpp>

#include "json_outline.hpp"

namespace sluice::http_source {
namespace {

constexpr std::size_t kStateValueBytesMax = 16'384;

// Follows a dotted path. A member whose own name has dots, such as "@odata.nextLink", takes precedence.
JsonValue find_field(JsonValue value, std::string_view path) {
  if (path.empty()) return {};
  const JsonValue member = value[path];
  const std::size_t dot = path.find('.');
  return member.exists() || dot == std::string_view::npos ? member : find_field(value[path.substr(0, dot)], path.substr(dot + 1));
}

[[noreturn]] void throw_unreadable(const std::string& reason, const char* hint) {
  throw ConnectorError("http.invalid_response", "cannot read the response: " + reason, {.hint = hint});
}

// Otherwise the body ends when the connection closes, and a crash of the server looks like a complete response.
bool has_known_length(const HttpResult& response) {
  return response.status == 204 || !response.header("Content-Length").empty() || !response.header("Transfer-Encoding").empty();
}

}  // namespace

void Response::clear() {
  items_.clear();
  next_.clear();
  etag_.clear();
  cursors_ = {};
  cursor_start_ = previous_cursor_start_ = 0;
  cursor_descends_ = may_have_cursor_field_ = partial_line_ = false;
}

void Response::parse(const HttpResult& response) {
  constexpr const char* kSizeHint = "request smaller pages, or raise max_response_size";
  if (response.body_cut) throw_unreadable("it is larger than " + format_size(settings_.max_response_size), kSizeHint);
  clear();
  next_ = settings_.paging.type == Paging::kLink ? find_next_link(response.header("Link")) : "";
  etag_ = response.header("ETag");
  // A server responds to a POST with a matching If-None-Match with 412, not 304.
  if (settings_.method == RequestMethod::kPost || !is_utf8(etag_) || etag_.size() > kStateValueBytesMax) etag_.clear();
  const bool has_successor = !next_.empty() || settings_.paging.type == Paging::kPage;
  const bool known_length = has_known_length(response);
  const bool compressed = detect_compression(response.body) == "gzip";
  std::string inflated;
  const std::string& body = compressed ? inflated : response.body;
  try {
    if (compressed) inflated = gzip_decompress(response.body, settings_.max_response_size.bytes);
    settings_.format == BodyFormat::kJson ? parse_json(body) : parse_lines(body, has_successor && known_length);
  } catch (const GzipError& error) {
    throw_unreadable(error.what(), error.cause() == GzipError::Cause::kTooLarge ? kSizeHint : "");
  } catch (const TextError& error) {
    throw_unreadable(error.what(), "");
  } catch (const RecordError& error) {
    throw_unreadable(std::string(error.what()) + ": " + response_excerpt(body),
                     R"(JSON must be Unicode; for NDJSON or text, set format = "lines")");
  }
  if (!known_length) {
    if (settings_.paging.is_numbered() && partial_line_) throw_unreadable("the connection closed before the end of the page", "");
    if (!next_.empty() && (response.body.empty() || partial_line_)) {
      throw_unreadable("the connection closed before the end of the page", "if the page is complete, make the server send Content-Length");
    }
    if (response.body.empty() || settings_.format != BodyFormat::kJson) etag_.clear();  // a 304 would hide the rest of a truncated body
  }
  if (!settings_.cursor.field.empty() && !items_.empty() && !may_have_cursor_field_) {
    throw_unreadable("no record has the field " + settings_.cursor.field, "check cursor.field and records_field");
  }
  if (next_.size() > kStateValueBytesMax || cursor().size() > kStateValueBytesMax) {
    throw_unreadable("the cursor or next page is longer than 16 KiB", "check cursor.field and paging.field");
  }
}

void Response::parse_json(std::string_view body) {
  const std::string text = decode_text(body);
  if (text.find_first_not_of(" \t\r\n") == std::string::npos) return;
  try {
    read_document(document_.parse(text));
  } catch (const RecordError&) {
    if (!read_damaged_document(text)) throw;
  }
}

// Parses the records one by one, so that an invalid one does not block the feed. The rest of the document must be valid.
bool Response::read_damaged_document(std::string_view text) {
  const auto array = outline_array(text, settings_.records_field);
  if (!array) return false;
  // Without this, an error page such as "[overloaded]" would become a record.
  if (std::ranges::none_of(array->elements, [](std::string_view element) { return element.find_first_of("{[\"") == 0; })) return false;
  std::string envelope(text);
  envelope.replace(array->text.data() - text.data(), array->text.size(), "[]");
  try {
    read_document(document_.parse(envelope));
  } catch (const RecordError&) {
    return false;
  }
  for (const std::string_view element : array->elements) {
    try {
      add_value(document_.parse(element));
    } catch (const RecordError&) {
      add_text(element);
    }
  }
  return true;
}

void Response::read_document(JsonValue root) {
  const JsonValue link = find_field(root, settings_.paging.field);
  saw_paging_field_ = saw_paging_field_ || link.exists();
  if (settings_.paging.is_numbered()) {
    next_ = link.text();
  } else if (link.exists() && !link.is_null() && link.as_bool() != false) {
    if (link.kind() != JsonKind::kString && link.kind() != JsonKind::kNumber) {
      throw_unreadable(settings_.paging.field + " is neither a string nor a number", "check paging.field");
    }
    next_ = link.text();
  }
  const JsonValue records = settings_.records_field.empty() ? root : find_field(root, settings_.records_field);
  if (records.is_null() || (!records.exists() && settings_.records_optional)) return;
  if (!records.exists()) {
    std::string found;
    root.append_json(found);
    throw_unreadable("it has no field " + settings_.records_field + ": " + response_excerpt(found),
                     "check records_field; if empty pages omit it, set records_optional");
  }
  if (records.kind() != JsonKind::kArray) return add_value(records);
  for (const JsonValue value : records) add_value(value);
}

void Response::parse_lines(std::string_view body, bool final) {
  LineDecoder decoder({.max_line_bytes = settings_.max_response_size.bytes});
  decoder.feed(body);
  decoder.finish();
  while (const auto line = decoder.next()) {
    const std::size_t first = line->text.find_first_not_of(" \t");
    if (first == std::string_view::npos) continue;
    if (line->text[first] != '{') {
      add_text(line->text);
      continue;
    }
    try {
      add_item(document_.parse(line->text), std::string(line->text), Format::kJson);
    } catch (const RecordError&) {
      partial_line_ = !line->terminated && !final && is_unclosed(line->text);
      if (!partial_line_) add_text(line->text);
    }
  }
}

void Response::add_value(JsonValue value) {
  std::string payload;
  value.append_json(payload);
  add_item(value, std::move(payload), Format::kJson);
}

void Response::add_text(std::string_view text) {
  may_have_cursor_field_ = may_have_cursor_field_ || text.starts_with('{');
  add_item({}, std::string(text), is_utf8(text) ? Format::kText : Format::kRaw);
}

void Response::add_item(JsonValue value, std::string payload, Format format) {
  const JsonValue field = find_field(value, settings_.cursor.field);
  may_have_cursor_field_ = may_have_cursor_field_ || field.exists();
  if (const std::string_view at = field.text(); !at.empty() && at != cursor()) {
    if (at.size() == cursor().size() && at < cursor() && looks_like_number_or_time(at)) cursor_descends_ = true;
    cursors_.add(at);
    previous_cursor_start_ = std::exchange(cursor_start_, items_.size());
  }
  items_.push_back({.payload = std::move(payload), .format = format});
  if (const std::string_view key = find_field(value, settings_.key_field).text(); !key.empty()) items_.back().key = key;
}

}  // namespace sluice::http_source
