// SPDX-License-Identifier: Apache-2.0
#include "export_call.hpp"

#include <algorithm>
#include <utility>

#include <sluice/gzip.hpp>
#include <sluice/http/url.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/otlp/from_json.hpp"
#include "connectors/lib/otlp/grpc.hpp"

namespace sluice::otlp_source {
namespace {

using http_server::HttpPost;
using otlp::GrpcStatus;

enum class Encoding : std::uint8_t { kUnknown, kGrpc, kProtobuf, kJson };

Encoding encoding_of(std::string_view content_type) {
  const std::string type = otlp::media_type_of(content_type);
  if (type == otlp::kGrpcType || type == "application/grpc+proto") return Encoding::kGrpc;
  if (type == otlp::kProtobufType || type == "application/protobuf") return Encoding::kProtobuf;
  return type == otlp::kJsonType ? Encoding::kJson : Encoding::kUnknown;
}

std::string_view first_header(const HttpPost& post, std::string_view name) {
  const auto values = post.values_of(name);
  return values.empty() ? "" : values.front();
}

// A sender retries kUnavailable, and none of the others.
GrpcStatus grpc_status_for(unsigned http_status) {
  if (http_status == 401) return GrpcStatus::kUnauthenticated;
  if (http_status == 404 || http_status == 405 || http_status == 415) return GrpcStatus::kUnimplemented;
  if (http_status == 413 || http_status == 431) return GrpcStatus::kResourceExhausted;
  return http_status < 500 ? GrpcStatus::kInvalidArgument : GrpcStatus::kUnavailable;
}

std::string decode_json_export(const otlp::Signal& signal, std::string_view text) {
  std::string request;
  if (text.empty()) return request;
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(text);
  } catch (const RecordError&) {
    // An SDK that truncates a value can cut a character in half, which must not cost the whole batch.
    root = document.parse(repair_json_values(as_valid_utf8(text)));
  }
  if (root.kind() != JsonKind::kObject) otlp::throw_invalid("the body must be a JSON object");
  otlp::encode_otlp_json(signal.request, root, request);
  // Unknown members are ignored, but a request for another signal must not be acknowledged.
  for (const otlp::Signal& other : otlp::kSignals) {
    if (!request.empty()) break;
    otlp::encode_otlp_json(other.request, root, request);
    if (!request.empty()) otlp::throw_invalid("the body has " + std::string(other.name) + "; send it to " + std::string(other.http_path));
  }
  return request;
}

}  // namespace

const otlp::Signal* signal_at(std::string_view path) {
  const auto found = std::ranges::find_if(otlp::kSignals, [&](const auto& one) { return path == one.http_path || path == one.grpc_path; });
  return found == otlp::kSignals.end() ? nullptr : &*found;
}

http_server::HttpAnswer admit_export(const HttpPost& head) {
  if (signal_at(head.path) == nullptr) return {404, "the path must be /v1/logs, /v1/traces or /v1/metrics, or OTLP's gRPC method for them"};
  const Encoding encoding = encoding_of(first_header(head, "content-type"));
  if (encoding == Encoding::kUnknown) return {415, "the Content-Type must be application/x-protobuf or application/json"};
  if (encoding == Encoding::kGrpc && !head.is_http2) return {415, "gRPC needs HTTP/2"};
  const std::string_view grpc = first_header(head, "grpc-encoding");
  const bool is_plain_or_gzip = head.content_codings.empty() || head.content_codings == std::vector<std::string>{"gzip"};
  if (!is_plain_or_gzip || (!grpc.empty() && grpc != "identity" && grpc != "gzip")) return {415, "the compression must be gzip or none"};
  return {200, "ok"};
}

std::string decode_export(HttpPost post, std::size_t max_inflated_bytes) {
  const Encoding encoding = encoding_of(first_header(post, "content-type"));
  if (encoding == Encoding::kGrpc) {
    const otlp::GrpcMessage message = otlp::read_grpc_message(post.body);
    return message.is_compressed ? gzip_decompress(message.bytes, max_inflated_bytes)
                                 : std::move(post.body.erase(0, otlp::kGrpcPrefixBytes));
  }
  if (!post.content_codings.empty() && !post.body.empty()) post.body = gzip_decompress(post.body, max_inflated_bytes);
  return encoding == Encoding::kJson ? decode_json_export(*signal_at(post.path), post.body) : std::move(post.body);
}

std::optional<http_server::HttpResponse> render_export_response(std::string_view content_type, const http_server::HttpAnswer& answer) {
  const Encoding encoding = encoding_of(content_type);
  if (encoding == Encoding::kUnknown) return std::nullopt;
  const bool failed = answer.status != 200;
  const auto code = static_cast<unsigned>(failed ? grpc_status_for(answer.status) : GrpcStatus::kOk);
  const std::string message = as_valid_utf8(answer.text);
  http_server::HttpResponse response{.status = answer.status};
  if (encoding == Encoding::kGrpc) {
    response.headers = {{"content-type", std::string(otlp::kGrpcType)}, {"grpc-accept-encoding", "identity,gzip"}};
    (failed ? response.headers : response.trailers).emplace_back("grpc-status", std::to_string(code));
    if (failed) response.headers.emplace_back("grpc-message", url_encode(message));
    if (!failed) response.body = otlp::frame_grpc_message({});
    response.status = 200;
    return response;
  }
  // The body of a failure is a google.rpc.Status.
  response.headers.emplace_back("Content-Type", encoding == Encoding::kJson ? otlp::kJsonType : otlp::kProtobufType);
  if (encoding == Encoding::kJson) {
    JsonWriter json(response.body);
    json.begin_object();
    if (failed) json.key("code").number(code).key("message").string(message);
    json.end_object();
  } else if (failed) {
    otlp::write_field(1, otlp::WireType::kVarint, code, response.body);
    otlp::write_field(2, message, response.body);
  }
  return response;
}

}  // namespace sluice::otlp_source
