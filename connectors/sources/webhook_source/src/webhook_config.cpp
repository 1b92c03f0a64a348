// SPDX-License-Identifier: Apache-2.0
#include "webhook_config.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include <sluice/line_decoder.hpp>

#include "connectors/lib/http_server/http_listener.hpp"

namespace sluice::webhook_source {

void WebhookConfig::bind(Binding<WebhookConfig>& b) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  b.optional("address", &WebhookConfig::address, "127.0.0.1", {.min = 1, .max = 64},
             "IP address to listen on. Use 0.0.0.0 or :: for all interfaces.");
  b.required("port", &WebhookConfig::port, {0, 65'535}, "TCP port to listen on. 0 picks a free port and logs it.");
  b.optional("path", &WebhookConfig::path, "/", {.min = 1, .max = 1024}, "URL path to accept, without a query. Other paths get 404.");
  b.optional("mode", &WebhookConfig::mode, Mode::kIndividual,
             "individual stores each request body as one record. ndjson stores each non-blank line as one. "
             "auto splits JSON arrays and JSON lines, and turns a form into an object.");
  b.optional("encoding", &WebhookConfig::encoding, "auto", {.min = 1, .max = 64},
             "Character encoding of bodies: auto, binary (never convert), or an iconv name such as windows-1252.");
  b.optional("max_body", &WebhookConfig::max_body, 1 * kMiB, {Size{1}, 64 * kMiB},
             "Maximum size of a request body as sent. A larger one gets 413.");
  b.optional("max_decompressed_body", &WebhookConfig::max_decompressed_body, 16 * kMiB, {Size{1}, 256 * kMiB},
             "Maximum size of a gzip body after decompression. A larger one gets 413.");
  b.optional("key_header", &WebhookConfig::key_header, "", {.min = 0, .max = 256},
             "Request header whose value becomes the record key. By default records have no key.");
  b.optional("keep_headers", &WebhookConfig::headers, {}, {.min = 0, .max = 64},
             "Request headers to copy to record headers, spelled as given here.");
  b.alias("headers", "keep_headers");
  b.optional("keep_query", &WebhookConfig::keep_query, {}, {.min = 0, .max = 64},
             "Query parameters to copy to record headers. All others are dropped, because they may be tokens.");
  b.optional("secret", &WebhookConfig::secret, Secret(), {.min = 1, .max = 4096},
             "Exact value that secret_header must have. Other requests get 403.");
  b.optional("secret_header", &WebhookConfig::secret_header, "Authorization", {.min = 1, .max = 256},
             "Request header that carries the secret.");
  b.optional("timeout", &WebhookConfig::timeout, seconds(30), {milliseconds(10), hours(1)},
             "Timeout for receiving a request (the connection is closed), and again for storing it (503).");
  b.optional("retry_after", &WebhookConfig::retry_after, seconds(5), {seconds(1), hours(1)},
             "Retry-After value of 503 responses, rounded up to seconds.");
  b.alias("come_again", "retry_after");
  b.optional("max_connections", &WebhookConfig::max_connections, 256, {1, 10'000},
             "Maximum open connections. One more evicts the longest idle one, or is closed if none is idle.");
  b.optional("queue_records", &WebhookConfig::queue_records, 10'000, {1, 1'000'000},
             "Maximum records waiting to be stored. Further requests get 503.");
  b.optional("queue_bytes", &WebhookConfig::queue_bytes, 64 * kMiB, {1 * kKiB, 4 * kGiB},
             "Maximum bytes waiting to be stored. Must be at least max_body.");
  b.section("signature", &WebhookConfig::signature, "HMAC verification of request bodies.");
  b.section("tls", &WebhookConfig::tls, "HTTPS settings.");
}

void WebhookConfig::validate() const {
  if (!http_server::is_ip_address(address))
    throw ConfigError("/address", fmt::format("\"{}\" is not an IP address, such as 127.0.0.1", address));
  try {
    validate_encoding(encoding);
  } catch (const TextError& error) {
    throw ConfigError("/encoding", error.what());
  }
  if (path.front() != '/' || path.find_first_of("?# ") != std::string::npos) {
    throw ConfigError("/path", fmt::format("\"{}\" is not the path of a URL, such as /hook", path));
  }
  if (queue_bytes < max_body) {
    throw ConfigError("/queue_bytes", fmt::format("queue_bytes {} is below max_body {}; raise queue_bytes or lower max_body",
                                                  format_size(queue_bytes), format_size(max_body)));
  }
  if (std::find(headers.begin(), headers.end(), "") != headers.end())
    throw ConfigError("/keep_headers", "keep_headers contains an empty name");
  if (std::ranges::count(keep_query, "") > 0) throw ConfigError("/keep_query", "keep_query contains an empty name");
}

}  // namespace sluice::webhook_source
