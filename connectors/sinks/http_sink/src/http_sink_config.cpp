// SPDX-License-Identifier: Apache-2.0
#include "http_sink_config.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include <sluice/http/service.hpp>

#include "item_report.hpp"
#include "url_template.hpp"

namespace sluice::http_sink {
namespace {

void validate_headers(const HttpSinkConfig& config) {
  for (const auto& [name, value] : config.headers) validate_http_header("/headers", name, value);
  for (const std::string_view ours : {"Idempotency-Key", "Content-Length", "Transfer-Encoding", "Host", "Content-Encoding"}) {
    const std::string* name = find_http_header(config.headers, ours);
    if (name == nullptr || (ours == "Content-Encoding" && config.compression == Compression::kNone)) continue;
    throw ConfigError("/headers/" + *name, fmt::format("http_sink sets the header {} itself; remove it from headers", *name));
  }
}

void validate_statuses(const HttpSinkConfig& config) {
  for (const auto& [key, list] :
       {std::pair("/retry_statuses", &config.retry_statuses), std::pair("/reject_statuses", &config.reject_statuses)}) {
    for (const std::int64_t status : *list) {
      if (status < 400 || status > 599) throw ConfigError(key, fmt::format("{} is not an HTTP error status (400 to 599)", status));
    }
  }
  const auto both = std::ranges::find_first_of(config.reject_statuses, config.retry_statuses);
  if (both != config.reject_statuses.end()) {
    throw ConfigError("/reject_statuses", fmt::format("{} is in both retry_statuses and reject_statuses", *both));
  }
}

}  // namespace

void ItemsConfig::bind(Binding<ItemsConfig>& b) {
  b.optional("list", &ItemsConfig::list, "", {.min = 0, .max = 512},
             "Dotted path of the array of per-record results in the response. Empty means the response is the array.");
  b.optional("status", &ItemsConfig::status, "", {.min = 0, .max = 512}, "Dotted path of the HTTP status within each result.");
  b.optional("error", &ItemsConfig::error, "", {.min = 0, .max = 512},
             "Dotted path of the error within each result. Any value other than null or false is a failure.");
  b.optional("record", &ItemsConfig::record, "", {.min = 0, .max = 512},
             "Dotted path of the record's line within each result, for an endpoint that lists only the failed records.");
}

void ResponseConfig::bind(Binding<ResponseConfig>& b) {
  b.optional("field", &ResponseConfig::field, "", {.min = 0, .max = 512}, "Dotted path of the request's result in a 2xx response.");
  b.optional("success", &ResponseConfig::success, {}, {.min = 0, .max = 64}, "Values of that field that mean success, as strings.");
  b.optional("reject", &ResponseConfig::reject, {}, {.min = 0, .max = 64},
             "A failure whose body contains one of these texts counts as 422. Any other failure is retried.");
}

void HttpSinkConfig::bind(Binding<HttpSinkConfig>& b) {
  b.required<std::string>("url", &HttpSinkConfig::url, {.min = 1, .max = 4096},
                          "Endpoint URL, http:// or https://. Its path and query are a template.");
  b.optional("method", &HttpSinkConfig::method, Method::kPost, "HTTP method for sending records.");
  b.optional("format", &HttpSinkConfig::mode, Mode::kIndividual,
             "individual sends one request per record. The other formats send batches.");
  b.alias("mode", "format");
  b.optional("payload_only", &HttpSinkConfig::payload_only, false,
             "In formats ndjson and json_array, send each payload without the envelope that holds its id, key, offset and headers.");
  b.optional("record_envelope", &HttpSinkConfig::record_envelope, false,
             "Wrap each payload in an object with the record's id, key, headers and position. It overrides payload_only.");
  b.optional("nested_payload", &HttpSinkConfig::nested_payload, false,
             "In the envelope, write a JSON payload as a nested value instead of an escaped string.");
  b.optional("body_prefix", &HttpSinkConfig::body_prefix, "", {.min = 0, .max = 4096}, "Text before the records of a batch request.");
  b.optional("body_suffix", &HttpSinkConfig::body_suffix, "", {.min = 0, .max = 4096}, "Text after the records of a batch request.");
  b.optional("compression", &HttpSinkConfig::compression, Compression::kNone, "Compression of request bodies. Sets Content-Encoding.");
  b.choices({Compression::kNone, Compression::kGzip});
  b.optional("idempotent", &HttpSinkConfig::idempotent, false,
             "Set if the endpoint deduplicates by Idempotency-Key or id. Resent requests are then not counted as possible duplicates.");
  b.optional("max_in_flight", &HttpSinkConfig::max_in_flight, 1, {1, kHttpRequestsMax},
             "Maximum concurrent requests. Above 1, it needs the connector's ordering to be none, or key in format individual.");
  b.optional("max_records", &HttpSinkConfig::max_records, 500, {1, 10'000}, "Maximum records in a batch request.");
  b.optional("max_bytes", &HttpSinkConfig::max_bytes, 1 * kMiB, {1 * kKiB, 64 * kMiB},
             "Maximum body of a batch request, before compression. A larger record is sent alone.");
  b.optional("retry_statuses", &HttpSinkConfig::retry_statuses, {}, {.min = 0, .max = 200},
             "Statuses (400 to 599) to treat like 503: the record is retried, without limit unless failure.transient sets one.");
  b.optional("reject_statuses", &HttpSinkConfig::reject_statuses, {}, {.min = 0, .max = 200},
             "Statuses (400 to 599) to treat like 422: the record is dead-lettered, unless you change failure.record.");
  b.optional("conflict_retries", &HttpSinkConfig::conflict_retries, 5, {0, 100},
             "Retries after a 409 response to a resent Idempotency-Key, whose first request may still be running.");
  bind_request_limit(b);
  bind_login(b);
  bind_service(b);
  b.optional("probe", &HttpSinkConfig::probe, Probe::kHead,
             "Method of the connectivity check, a request to url with the headers and no body. none disables the check.");
  b.section("items", &HttpSinkConfig::items,
            "Location of per-record results, for bulk endpoints that return 200 even if some records failed.");
  b.section("response", &HttpSinkConfig::response, "Location of the result, for endpoints that return 200 even if the request failed.");
}

void HttpSinkConfig::validate() const {
  const UrlTemplate checked(url);
  validate_http();
  validate_login();
  const bool has_login = !username.empty() || !token.empty() || oauth2.is_used();
  if (has_login && !url.starts_with(redact_url(url))) throw ConfigError("/url", "the URL contains credentials, and another login is set");
  validate_statuses(*this);
  validate_headers(*this);
  if (mode == Mode::kText && record_envelope) throw ConfigError("/record_envelope", "format text has no envelope; use ndjson");
  if (mode == Mode::kIndividual && items.is_used()) {
    throw ConfigError("/items", "items requires a batch format: ndjson, json_array or text");
  }
  if (mode == Mode::kIndividual && !(body_prefix.empty() && body_suffix.empty()))
    throw ConfigError("/format", "body_prefix and body_suffix require a batch format: ndjson, json_array or text");
  if (!items.record.empty() && (items.error.empty() || (mode != Mode::kNdjson && mode != Mode::kText)))
    throw ConfigError("/items/record", "items.record requires items.error, and the format ndjson or text");
  if (response.is_used() ? response.success.empty() : !response.success.empty() || !response.reject.empty()) {
    throw ConfigError("/response", "response requires both response.field and response.success");
  }
  if (!items.list.empty() && !items.is_used()) {
    throw ConfigError("/items", "items.list requires items.status or items.error");
  }
  for (const auto& [key, pointer] : {std::pair("list", &items.list), std::pair("status", &items.status), std::pair("error", &items.error),
                                     std::pair("record", &items.record)}) {
    if (pointer->starts_with('/') && !is_json_pointer(*pointer))
      throw ConfigError(fmt::format("/items/{}", key),
                        fmt::format("\"{}\" is not a JSON pointer; write a dotted path such as items.0", *pointer));
  }
}

}  // namespace sluice::http_sink
