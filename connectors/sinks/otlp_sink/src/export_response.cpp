// SPDX-License-Identifier: Apache-2.0
#include "export_response.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>

#include <sluice/base64.hpp>
#include <sluice/gzip.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/otlp/from_json.hpp"
#include "connectors/lib/otlp/grpc.hpp"

namespace sluice::otlp_sink {
namespace {

using otlp::GrpcStatus;
using otlp::last_field;

constexpr std::size_t kServerTextMax = 500;
constexpr std::size_t kInflatedResponseMax = 4 << 20;
// RESOURCE_EXHAUSTED means either a size limit or a quota. No size limit is this low.
constexpr std::size_t kSmallRequestBytes = 4096;
constexpr const char* kProtocolHint = "check `url` and `protocol`; port 4317 usually needs `protocol = \"grpc\"`, and port 4318 HTTP";
constexpr const char* kSignalHint = "check `url`; if the server does not take this signal, drop it with a filter on the field otlp_signal";

std::string server_text(std::string_view bytes) {
  return as_valid_utf8(bytes.substr(0, kServerTextMax));
}

// The server has accepted the request even if its response is malformed.
template <typename Decode>
PartialSuccess partial_success_in(const Decode& decode) {
  try {
    const std::string response = decode();
    const std::string_view partial = last_field(response, 1).bytes;
    return {.rejected = static_cast<std::int64_t>(last_field(partial, 1).bits), .message = server_text(last_field(partial, 2).bytes)};
  } catch (const RecordError&) {
    return {};
  } catch (const GzipError&) {
    return {};
  }
}

// Go's gRPC servers compress a response like its request, whatever the client accepts.
std::string response_message_of(const HttpResult& result) {
  const otlp::GrpcMessage message = otlp::read_grpc_message(result.body);
  return message.is_compressed ? gzip_decompress(message.bytes, kInflatedResponseMax) : std::string(message.bytes);
}

// The message of the google.rpc.Status that a failure has as its body.
std::string status_message_of(const HttpResult& result) {
  if (otlp::media_type_of(result.header("Content-Type")) != otlp::kProtobufType) return result.body;
  try {
    return server_text(last_field(result.body, 2).bytes);
  } catch (const RecordError&) {
    return server_text(result.body);
  }
}

void throw_unless_2xx(const HttpResult& result) {
  if (!http_outcome(result, /*idempotent=*/false)) return;
  HttpResult readable = result;
  readable.body = status_message_of(result);
  Outcome failure = *http_outcome(readable, /*idempotent=*/false);
  if (result.status == 404) failure.hint = kSignalHint;
  if (result.status == 415) {
    failure.outcome_class = OutcomeClass::kTransient;
    failure.scope = OutcomeScope::kConnector;
    failure.hint = "check that the server takes this `protocol` and `compression`";
  }
  if (result.fault == HttpFault::kBroken) failure.hint += std::string("; ") + kProtocolHint;
  throw OutcomeError(std::move(failure));
}

// The delay of a google.rpc.RetryInfo in the status details, if they have one.
std::optional<Duration> retry_delay_of(const HttpResult& result) {
  std::string encoded = result.header("grpc-status-details-bin");
  const std::string status = base64_decode(encoded.append((4 - (encoded.size() % 4)) % 4, '=')).value_or("");
  try {
    for (std::string_view rest = status; !rest.empty();) {
      const otlp::WireField detail = otlp::read_field(rest);
      if (detail.number != 3 || !last_field(detail.bytes, 1).bytes.ends_with("/google.rpc.RetryInfo")) continue;
      const std::string_view delay = last_field(last_field(detail.bytes, 2).bytes, 1).bytes;
      const std::uint64_t seconds = std::min<std::uint64_t>(last_field(delay, 1).bits, 86'400);
      return Duration((seconds * 1000) + (last_field(delay, 2).bits / 1'000'000 % 1000));
    }
  } catch (const RecordError&) {
    return std::nullopt;
  }
  return std::nullopt;
}

std::string percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = text[i] == '%' && i + 2 < text.size() ? otlp::decode_hex(text.substr(i + 1, 2)) : std::nullopt;
    decoded += byte ? byte->front() : text[i];
    if (byte) i += 2;
  }
  return decoded;
}

// For a response without a gRPC status. libcurl 7.88 drops the trailers that arrive with the end of the connection. Only a successful call
// has a message.
void require_response_message(const HttpResult& result) {
  if (result.end != HttpEnd::kAnswered || result.status == 413 || result.status == 429 || result.status >= 500) throw_unless_2xx(result);
  if (result.status != 200 || !otlp::media_type_of(result.header("Content-Type")).starts_with(otlp::kGrpcType)) {
    throw ConnectorError("otlp.not_otlp", "the response with HTTP status " + std::to_string(result.status) + " is not gRPC",
                         {.hint = kProtocolHint, .http_status = result.status});
  }
  if (result.body.size() < otlp::kGrpcPrefixBytes) throw AmbiguousError("otlp.grpc_status", "the gRPC call ended without a status");
}

// The HTTP status with the same consequence for the records. OTLP lets a sender drop a request after INTERNAL and the like, but a server
// also sends those during an outage.
int http_status_for(GrpcStatus status, bool may_be_too_large) {
  if (status == GrpcStatus::kInvalidArgument) return 400;
  if (status == GrpcStatus::kUnauthenticated) return 401;
  if (status == GrpcStatus::kPermissionDenied) return 403;
  if (status == GrpcStatus::kUnimplemented || status == GrpcStatus::kNotFound) return 404;
  if (status == GrpcStatus::kResourceExhausted) return may_be_too_large ? 413 : 429;
  return 503;
}

}  // namespace

PartialSuccess read_http_response(const HttpResult& result) {
  throw_unless_2xx(result);
  const std::string type = otlp::media_type_of(result.header("Content-Type"));
  if (type == "text/html" && !result.body.empty())
    throw ConnectorError("otlp.not_otlp", "the server responded with a web page", {.hint = kProtocolHint});
  return partial_success_in([&] {
    if (type != otlp::kJsonType) return result.body;
    JsonDocument document;
    std::string response;
    otlp::encode_otlp_json(otlp::kExportResponse, document.parse(result.body), response);
    return response;
  });
}

PartialSuccess read_grpc_response(const HttpResult& result, std::size_t request_bytes) {
  const std::string text = result.header("grpc-status");
  std::uint8_t code = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), code).ec != std::errc()) require_response_message(result);
  if (code == 0) return partial_success_in([&] { return response_message_of(result); });
  const std::optional<Duration> delay = retry_delay_of(result);
  const int status = http_status_for(static_cast<GrpcStatus>(code), !delay && request_bytes > kSmallRequestBytes);
  const char* const hint = status == 404 ? kSignalHint : status == 401 || status == 403 ? "check `token` and `headers`" : "";
  throw OutcomeError(*classify_http_status(status), "otlp.grpc_status",
                     "the server responded with gRPC status " + text + ": " + server_text(percent_decoded(result.header("grpc-message"))),
                     {.hint = hint, .http_status = status, .retry_after = delay.value_or(Duration::zero())});
}

}  // namespace sluice::otlp_sink
