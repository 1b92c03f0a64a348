// SPDX-License-Identifier: Apache-2.0
#include <sluice/http/bulk.hpp>

#include <array>
#include <exception>

#include <sluice/gzip.hpp>
#include <sluice/utf8.hpp>

namespace sluice {

void BulkSettings::validate_bulk(const std::string& token_key, const Secret& token) const {
  validate_service(token_key, token);
  if (url.find('?') != std::string::npos) throw ConfigError("/url", "the URL contains a query", "give only the server's base URL");
}

std::string BulkSettings::endpoint(std::string_view path) const {
  return url.substr(0, url.find_last_not_of('/') + 1).append(path);
}

const HttpResult& post_bulk(HttpService& service, std::string_view url, std::string_view content_type, std::string_view body, bool gzip) {
  const std::array<HttpHeader, 2> headers{{{"Content-Type", content_type}, {"Content-Encoding", "gzip"}}};
  if (gzip) return service.send({.method = "POST", .url = url, .headers = headers, .body = gzip_compress(body)});
  return service.send({.method = "POST", .url = url, .headers = std::span(headers).first(1), .body = body});
}

JsonValue PayloadObject::read(const Record& record) {
  if (record.is_tombstone()) throw RecordError("record.invalid_payload", "the record is a tombstone, which has no payload to store");
  text_ = record.payload_or_empty();
  if (!text_field_.empty()) {
    if (!is_utf8(text_)) throw RecordError("record.invalid_payload", "the payload is not valid UTF-8");
    wrapped_.assign(1, '{');
    append_json_string(text_field_, wrapped_);
    wrapped_ += ':';
    append_json_string(text_, wrapped_);
    wrapped_ += '}';
    text_ = wrapped_;
  }
  try {
    object_ = document_.parse(text_);
  } catch (const RecordError& error) {
    throw RecordError(error.outcome().code, error.outcome().text, {.hint = hint_});
  }
  if (object_.kind() != JsonKind::kObject) throw RecordError("record.invalid_payload", "the payload is not a JSON object", {.hint = hint_});
  return object_;
}

void PayloadObject::append_to(std::string& out, std::string_view name, std::string_view value) const {
  if (text_.starts_with('{') && text_.ends_with('}') && text_.find('\n') == std::string_view::npos) {
    out += text_;
  } else {
    object_.append_json(out);
  }
  if (name.empty()) return;
  out.pop_back();
  if (object_.begin() != object_.end()) out += ',';
  append_json_string(name, out);
  out += ':';
  append_json_string(value, out);
  out += '}';
}

void BulkBody::clear() {
  bytes_.clear();
  starts_.resize(1);
  rejected_.clear();
  settled_ = 0;
}

void BulkBody::send(Size max_request, const Send& send_rows) {
  while (settled_ < size()) {
    std::uint32_t end = settled_ + 1;
    while (end < size() && starts_[end + 1] - starts_[settled_] <= max_request.bytes) ++end;
    bisect(settled_, end, send_rows);
  }
}

void BulkBody::bisect(std::uint32_t first, std::uint32_t end, const Send& send_rows) {
  try {
    if (!bytes(first, end).empty()) send_rows(first, end);
  } catch (const RecordError& error) {
    if (end - first == 1) {
      reject(first, error.outcome());
    } else {
      const std::uint32_t middle = first + (end - first) / 2;
      bisect(first, middle, send_rows);
      bisect(middle, end, send_rows);
    }
  }
  settled_ = end;
}

void BulkBody::write(WriteResult& result, const std::function<void()>& add_and_send) {
  clear();
  std::exception_ptr failure;
  try {
    add_and_send();
  } catch (...) {
    failure = std::current_exception();
  }
  for (const auto& [row, outcome] : rejected_) {
    if (row < settled_) result.fail(row, outcome);
  }
  if (settled_ > 0) result.deliver_until(settled_);
  if (failure) std::rethrow_exception(failure);
}

}  // namespace sluice
