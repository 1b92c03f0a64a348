// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <array>
#include <atomic>
#include <chrono>
#include <list>
#include <set>
#include <utility>

#include <sluice/change/headers.hpp>
#include <sluice/connector/codes.hpp>
#include <sluice/gzip.hpp>
#include <sluice/plugin.hpp>
#include <sluice/push_source.hpp>
#include <sluice/record_parts.hpp>

#include "connectors/lib/otlp/request_splitter.hpp"
#include "export_call.hpp"
#include "http2_server.hpp"

namespace sluice::otlp_source {
namespace {

using http_server::HttpAnswer;
using http_server::HttpPost;

// A rejected request is lost, so other senders' requests must not clear the warning at once.
constexpr std::chrono::nanoseconds kRejectionShownFor = std::chrono::minutes(10);
constexpr std::size_t kUsualGrowth = 4;  // from a request to its events

constexpr Code kSourceCodes[] = {
    {"otlp.listen", CodeKind::kRetry, "otlp_source cannot listen: a port is in use, or `address` does not belong to this host."},
    {"otlp.rejected", CodeKind::kInvalidInput,
     "otlp_source rejected a request, which its sender will not repeat. The message gives the reason. The warning ends with the first "
     "accepted request after ten minutes without a rejection."},
    {"otlp.tls", CodeKind::kInvalidInput,
     "otlp_source cannot load its TLS certificate or key. Check that the files are readable PEM and belong together."},
};

struct SourceSettings {
  std::string address;
  std::uint16_t grpc_port = 0;
  std::uint16_t http_port = 0;
  Secret token;
  Size max_body;
  Size queue_bytes;
  Duration timeout{0};
  std::uint32_t max_connections = 0;
  TlsServerSettings tls;

  static void bind(Binding<SourceSettings>& b) {
    using Self = SourceSettings;
    b.optional("address", &Self::address, "127.0.0.1", {.min = 1, .max = 64},
               "IP address to listen on. Use 0.0.0.0 or :: for all interfaces.");
    b.optional("grpc_port", &Self::grpc_port, 4317, {0, 65'535}, "TCP port for OTLP/gRPC. 0 picks a free port and logs it.");
    b.optional("http_port", &Self::http_port, 4318, {0, 65'535}, "TCP port for OTLP/HTTP. It may equal grpc_port.");
    b.optional("token", &Self::token, Secret(), {.min = 1, .max = 4096}, "Bearer token that senders must have in Authorization.");
    b.optional("max_body", &Self::max_body, 20 * kMiB, {kKiB, 256 * kMiB}, "Maximum size of a request, both as sent and decompressed.");
    b.optional("queue_bytes", &Self::queue_bytes, 256 * kMiB, {kKiB, 4 * kGiB},
               "Maximum bytes of events waiting to be stored. Senders of further requests are told to retry.");
    b.optional("timeout", &Self::timeout, std::chrono::seconds(30), {Duration(10), std::chrono::hours(1)},
               "Timeout for receiving a request, and again for storing it.");
    b.optional("max_connections", &Self::max_connections, 256, {1, 10'000},
               "Maximum open connections on each port. One more evicts the longest idle one, or is closed if none is idle.");
    b.section("tls", &Self::tls, "TLS settings for both ports.");
  }
  void validate() const {
    if (!http_server::is_ip_address(address))
      throw ConfigError("/address", fmt::format("\"{}\" is not an IP address, such as 127.0.0.1", address));
  }
};

struct EventsTooLarge : std::exception {};
struct ItemTooLarge : std::exception {};

HttpAnswer answer_to_push(PushResult result) {
  if (result == PushResult::kStored) return {200, "stored"};
  if (result == PushResult::kTooLarge) return {413, "the request's events exceed queue_bytes; send smaller batches"};
  if (result == PushResult::kPaused) return {503, "the connector is paused; retry later"};
  return {503, result == PushResult::kFull ? "the queue of events to store is full; retry later" : "the events could not be stored; retry"};
}

class OtlpSource final : public PushSource {
 public:
  using Config = SourceSettings;
  static constexpr Descriptor kDescriptor{.id = "otlp_source",
                                          .summary = "Receives OpenTelemetry logs, traces and metrics over gRPC and HTTP",
                                          .node_local = true,
                                          .can_wait = true,
                                          .records = {.kind = RecordKind::kObjects}};

  OtlpSource(const Config& config, Context& context)
      : PushSource(context, {.max_records = UINT32_MAX, .max_bytes = config.queue_bytes}),
        config_(config),
        context_(context),
        accepted_(context.counter("accepted_requests_total", "Requests that were acknowledged")),
        refused_(context.counter("refused_requests_total", "Requests that got an error, including those that the sender retries")) {}

 private:
  void start() override {
    const http_server::ListenerHandler handler{.admit = [this](const HttpPost& head) { return admit(head); },
                                               .take = [this](HttpPost post, const auto& answer) { take(std::move(post), answer); },
                                               .answers = [this](const HttpAnswer& answer) { record_response(answer); },
                                               .render = render_export_response,
                                               .open_http2 = open_http2};
    for (const std::uint16_t port : std::set{config_.grpc_port, config_.http_port}) {
      const http_server::ListenerOptions options{.address = config_.address,
                                                 .port = port,
                                                 .max_body = config_.max_body.bytes,
                                                 .max_connections = config_.max_connections,
                                                 .timeout = config_.timeout,
                                                 .retry_after = std::chrono::seconds(1),
                                                 .tls = config_.tls,
                                                 .listen_code = "otlp.listen",
                                                 .tls_code = "otlp.tls"};
      context_.log(LogLevel::kInfo, "listening on " + listeners_.emplace_back(options, handler).url());
    }
    if (config_.token.empty() && config_.tls.client_ca_file.empty() && !listeners_.front().is_loopback())
      context_.log(LogLevel::kWarn, config_.address + " accepts telemetry from anyone; set token or tls.client_ca_file");
  }

  void stop() override { listeners_.clear(); }

  // The functions below run on the listeners' threads.
  [[nodiscard]] HttpAnswer admit(const HttpPost& head) const {
    // Probes, and gRPC's health checks and reflection, carry no telemetry, so they must not raise the warning.
    if (head.is_head || head.path.starts_with("/grpc.")) return {405, "only OTLP's Export methods are served"};
    if (!config_.token.empty()) {
      const auto given = head.values_of("Authorization");
      if (given.size() != 1 || !http_server::is_same_secret(given.front(), fmt::format("Bearer {}", config_.token.reveal())))
        return {401, "the header Authorization is missing or does not have the bearer token"};
    }
    return admit_export(head);
  }

  void take(HttpPost post, const http_server::ListenerHandler::Answer& answer) {
    const otlp::Signal& signal = *signal_at(post.path);
    const std::array headers{Header(cdc::kTableSchemaHeader, signal.columns)};
    std::string events;
    std::vector<std::size_t> ends;
    std::vector<SourceRecord> records;
    const auto add = [&](std::string_view event, std::int64_t time_us) {
      // Each event repeats its resource, so a small request can make gigabytes.
      if (events.size() + event.size() + (records.size() * signal.columns.size()) > config_.queue_bytes.bytes) throw EventsTooLarge();
      if (event.size() + signal.columns.size() > kWholeRecordBytesMax) throw ItemTooLarge();
      ends.push_back(events.append(event).size());
      records.push_back({.headers = headers, .origin_timestamp_us = time_us, .format = Format::kJson, .topic = signal.name});
    };
    try {
      const std::string request = decode_export(std::move(post), config_.max_body.bytes);
      events.reserve(request.size() * kUsualGrowth);
      otlp::split_request(signal, request, context_.wall_us(), add);
    } catch (const RecordError& error) {
      return answer({400, error.what()});
    } catch (const GzipError& error) {
      if (error.cause() != GzipError::Cause::kTooLarge) return answer({400, error.what()});
      return answer({413, fmt::format("the decompressed body exceeds max_body ({} bytes)", config_.max_body.bytes)});
    } catch (const EventsTooLarge&) {
      return answer(answer_to_push(PushResult::kTooLarge));
    } catch (const ItemTooLarge&) {
      return answer({413, "an item and its resource exceed the 8 MiB of a record; limit the length of bodies and attributes"});
    }
    for (std::size_t i = 0, start = 0; i < records.size(); start = ends[i++])
      records[i].payload = std::string_view(events).substr(start, ends[i] - start);
    push(records, [answer](PushResult result) { answer(answer_to_push(result)); });
  }

  void record_response(const HttpAnswer& answer) {
    (answer.status == 200 ? accepted_ : refused_).add();
    if (answer.status == 200) {
      std::uint64_t until = warn_until_ns_;
      if (until != 0 && context_.monotonic_ns() > until && warn_until_ns_.compare_exchange_strong(until, 0))
        context_.clear_condition("otlp.rejected");
    } else if (answer.status != 503 && answer.status != 405) {  // neither loses data
      warn_until_ns_ = context_.monotonic_ns() + kRejectionShownFor.count();
      context_.set_condition({.code = "otlp.rejected",
                              .text = "a request was rejected: " + answer.text,
                              .hint = "compare the sender's exporter settings with the settings of this connector"});
    }
  }

  const Config config_;
  Context& context_;
  const Counter accepted_;
  const Counter refused_;
  std::atomic<std::uint64_t> warn_until_ns_ = 0;
  std::list<http_server::HttpListener> listeners_;
};

}  // namespace
}  // namespace sluice::otlp_source

SLUICE_PLUGIN("otlp_source", SLUICE_SDK_VERSION, sluice::otlp_source::OtlpSource);
SLUICE_CODES(sluice::otlp_source::kSourceCodes);
