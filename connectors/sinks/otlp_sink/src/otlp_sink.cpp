// SPDX-License-Identifier: Apache-2.0
#include <array>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/connector/codes.hpp>
#include <sluice/delivery/chunked_sink.hpp>
#include <sluice/delivery/documents.hpp>
#include <sluice/gzip.hpp>
#include <sluice/http/api.hpp>
#include <sluice/plugin.hpp>

#include "connectors/lib/otlp/grpc.hpp"
#include "connectors/lib/otlp/request_builder.hpp"
#include "connectors/lib/otlp/to_json.hpp"
#include "export_response.hpp"
#include "log_record.hpp"

namespace sluice::otlp_sink {
namespace {

constexpr Code kSinkCodes[] = {
    {"otlp.grpc_status", CodeKind::kRetry,
     "The OTLP server failed a gRPC call. A record that gets INVALID_ARGUMENT, or is too large, becomes a dead letter. The sink retries "
     "after any other status."},
    {"otlp.not_otlp", CodeKind::kRetry, "The server's response is not OTLP. Check `url` and `protocol`."},
    {"otlp.partial_success", CodeKind::kInvalidInput,
     "The OTLP server dropped items of a request that it accepted. OTLP does not say which ones, so they have no dead letters unless the "
     "server dropped them all. The counter rejected_items_total counts the others."},
};

enum class Protocol : std::uint8_t { kHttpProtobuf, kHttpJson, kGrpc };
constexpr auto enum_names(Protocol /*type*/) {
  return std::to_array<EnumName<Protocol>>(
      {{"http/protobuf", Protocol::kHttpProtobuf}, {"http/json", Protocol::kHttpJson}, {"grpc", Protocol::kGrpc}});
}

enum class RequestCompression : std::uint8_t { kNone, kGzip };
constexpr auto enum_names(RequestCompression /*type*/) {
  return std::to_array<EnumName<RequestCompression>>({{"none", RequestCompression::kNone}, {"gzip", RequestCompression::kGzip}});
}

struct SinkSettings : HttpApiSettings {
  Protocol protocol = Protocol::kHttpProtobuf;
  RequestCompression compression = RequestCompression::kGzip;

  static void bind(Binding<SinkSettings>& b) {
    bind_api(b);
    b.optional("protocol", &SinkSettings::protocol, Protocol::kHttpProtobuf, "OTLP's transport and encoding.");
    b.optional("compression", &SinkSettings::compression, RequestCompression::kGzip, "Compression of requests.");
  }
};

// A provider's instructions often give one signal's URL.
HttpApiSettings with_base_url(HttpApiSettings settings) {
  for (const otlp::Signal& signal : otlp::kSignals) {
    const std::size_t end = std::min(settings.url.find('?'), settings.url.size());
    if (settings.url.substr(0, end).ends_with(signal.http_path)) settings.url.erase(end - signal.http_path.size(), signal.http_path.size());
  }
  return settings;
}

class OtlpSink final : public ChunkedSink {
 public:
  using Config = SinkSettings;
  static constexpr Descriptor kDescriptor{.id = "otlp_sink", .summary = "Sends OpenTelemetry logs, traces and metrics over gRPC or HTTP"};

  // A request is rarely larger than its events, so it stays below the 4 MiB that gRPC servers take by default.
  OtlpSink(const Config& config, Context& context)
      : ChunkedSink(context, {.max_records = 8192, .max_bytes = 2 * kMiB}),
        api_(with_base_url(config), context),
        protocol_(config.protocol),
        compresses_(config.compression == RequestCompression::kGzip),
        rejected_(context.counter("rejected_items_total", "Items that the server dropped from requests that it accepted")) {}

  static RetryPolicy connect_policy(const Config& config) { return config.connect.policy(); }

  // An empty request needs the same permission as a real one. A server may refuse it for being empty. The server or the
  // credentials may also allow only some signals.
  void connect() {
    Outcome refusal;
    for (const otlp::Signal& signal : otlp::kSignals) {
      try {
        static_cast<void>(send(signal, {}));
        return;
      } catch (const OutcomeError& error) {
        if (error.outcome().outcome_class == OutcomeClass::kPermanent) return;
        const int status = error.outcome().http_status;
        if (status != 401 && status != 403 && status != 404) throw;
        if (status != 404 || refusal.http_status == 0) refusal = error.outcome();
      }
    }
    throw OutcomeError(std::move(refusal));
  }

  void push(const Batch& batch, std::span<const Record> records) override {
    const otlp::Signal* signal = nullptr;
    std::optional<otlp::RequestBuilder> request;
    for (const Record& record : records) {
      const JsonValue event = object_of(record);
      const otlp::Signal* const own = otlp::signal_of(event);
      const otlp::Signal* const next = own != nullptr ? own : &otlp::kSignals.front();
      // This splits the chunk before anything is sent.
      if (signal != nullptr && signal != next) throw RecordError("record.invalid_payload", "a request has only one signal");
      if (!request) request.emplace(*(signal = next));
      if (own != nullptr) {
        request->add_event(event);
      } else {
        const JsonValue service = event[otlp::kServiceMember];
        request->add_log_record(service.text().empty() ? batch.origin_of(record).stream : service.text(), encode_log_record(record, event));
      }
    }
    try {
      report(send(*signal, request->finish()), *signal, std::ssize(records));
    } catch (const OutcomeError& error) {
      if (error.outcome().http_status != 404) throw;
      // A signal that the server does not take must not hold back the others.
      Outcome refusal = error.outcome();
      refusal.scope = OutcomeScope::kRecord;
      throw OutcomeError(std::move(refusal));
    }
  }

 private:
  // Returns a missing value unless the payload is a JSON object.
  JsonValue object_of(const Record& record) {
    if (record.is_tombstone()) throw RecordError("record.invalid_payload", "the record is a tombstone, which OTLP cannot express");
    JsonValue event;
    try {
      event = document_.parse(record.payload_or_empty());
    } catch (const RecordError&) {
      return {};
    }
    if (event.kind() != JsonKind::kObject) return {};
    return otlp::signal_of(event) != nullptr ? event : rows_.parse(record);
  }

  PartialSuccess send(const otlp::Signal& signal, std::string body) {
    const bool is_grpc = protocol_ == Protocol::kGrpc;
    const bool is_json = protocol_ == Protocol::kHttpJson;
    if (is_json) body = otlp::to_otlp_json(signal.request, body);
    const std::size_t size = body.size();
    std::vector<HttpHeader> headers{{"Content-Type", is_grpc ? otlp::kGrpcType : is_json ? otlp::kJsonType : otlp::kProtobufType}};
    if (compresses_) {
      body = gzip_compress(body);
      headers.push_back({is_grpc ? "grpc-encoding" : "Content-Encoding", "gzip"});
    }
    if (!is_grpc) return read_http_response(api_.send({.method = "POST", .url = signal.http_path, .headers = headers, .body = body}));
    headers.insert(headers.end(), {{"te", "trailers"}, {"grpc-accept-encoding", "identity,gzip"}});
    body = otlp::frame_grpc_message({.bytes = body, .is_compressed = compresses_});
    return read_grpc_response(api_.send({.method = "POST", .url = signal.grpc_path, .headers = headers, .body = body, .http2 = true}),
                              size);
  }

  void report(const PartialSuccess& partial, const otlp::Signal& signal, std::int64_t sent) {
    if (partial.rejected <= 0) return;
    const std::string text = "the server dropped " + std::to_string(partial.rejected) + " of " + std::to_string(sent) + " items for " +
                             std::string(signal.name) + ": " + partial.message;
    // The server has stored nothing, so the search for dead letters repeats nothing.
    if (partial.rejected >= sent) throw RecordError("otlp.partial_success", text);
    rejected_.add(static_cast<std::uint64_t>(partial.rejected));
    context().raise_condition({.code = "otlp.partial_success",
                               .subject = std::string(signal.name),
                               .text = text,
                               .hint = "correct the data or the server's limits; the dropped items are not sent again"});
  }

  HttpApi api_;
  const Protocol protocol_;
  const bool compresses_;
  const Counter rejected_;
  JsonDocument document_;
  TypedRowParser rows_;
};

}  // namespace
}  // namespace sluice::otlp_sink

SLUICE_PLUGIN("otlp_sink", SLUICE_SDK_VERSION, sluice::otlp_sink::OtlpSink);
SLUICE_CODES(sluice::otlp_sink::kSinkCodes);
