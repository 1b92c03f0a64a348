// SPDX-License-Identifier: Apache-2.0
// The events of an OTLP request, in Protobuf or JSON, rebuild a request with the same events. HTTP/2 frames, gRPC messages and a server's
// responses cause no crash.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <vector>

#include <sluice/gzip.hpp>

#include "connectors/lib/otlp/from_json.hpp"
#include "connectors/lib/otlp/request_builder.hpp"
#include "connectors/lib/otlp/request_splitter.hpp"
#include "connectors/lib/otlp/to_json.hpp"
#include "connectors/sinks/otlp_sink/src/export_response.hpp"
#include "connectors/sources/otlp_source/src/export_call.hpp"
#include "connectors/sources/otlp_source/src/http2_server.hpp"

namespace {

using namespace sluice;

template <typename Action>
bool is_accepted(const Action& action) {
  try {
    action();
    return true;
  } catch (const OutcomeError&) {
    return false;
  } catch (const GzipError&) {
    return false;
  }
}

std::vector<std::string> events_of(const otlp::Signal& signal, std::string_view request) {
  std::vector<std::string> events;
  otlp::split_request(signal, request, 1, [&](std::string_view event, std::int64_t) { events.emplace_back(event); });
  return events;
}

std::string rebuilt(const otlp::Signal& signal, const std::vector<std::string>& events) {
  JsonDocument document;
  otlp::RequestBuilder request(signal);
  for (const std::string& event : events) request.add_event(document.parse(event));
  return request.finish();
}

void check_request(const otlp::Signal& signal, std::string_view request) {
  std::vector<std::string> events;
  if (!is_accepted([&] { events = events_of(signal, request); })) return;
  if (events_of(signal, rebuilt(signal, events)) != events) std::abort();
  is_accepted([&] { static_cast<void>(otlp::to_otlp_json(signal.request, request)); });
}

void check_json(const otlp::Signal& signal, std::string_view text) {
  JsonDocument document;
  std::string request;
  if (is_accepted([&] { otlp::encode_otlp_json(signal.request, document.parse(text), request); })) check_request(signal, request);
  is_accepted([&] { static_cast<void>(rebuilt(signal, {std::string(text)})); });
}

void check_http2(std::string_view frames) {
  const http_server::ListenerOptions options{.address = {}, .max_body = 1024, .timeout = std::chrono::hours(1)};
  const auto take = [](const http_server::HttpPost& post, const http_server::ListenerHandler::Answer& answer) {
    answer({is_accepted([&] { static_cast<void>(otlp_source::decode_export(post, 4096)); }) ? 200U : 400U, "done"});
  };
  const http_server::ListenerHandler handler{
      .admit = otlp_source::admit_export, .take = take, .answers = [](const auto&) {}, .render = otlp_source::render_export_response};
  std::vector<std::function<void()>> tasks;
  const auto connection = otlp_source::open_http2(options, handler, [&](std::function<void()> task) { tasks.push_back(std::move(task)); });
  using namespace std::string_view_literals;
  connection->receive("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"sv);
  connection->receive(frames);
  for (const auto& task : tasks) task();
  static_cast<void>(connection->output());
}

void check_response(std::string_view input) {
  HttpResult result;
  result.end = HttpEnd::kAnswered;
  result.status = input.size() % 2 == 0 ? 200 : 400;
  result.header_lines = result.body = input;
  is_accepted([&] { static_cast<void>(otlp_sink::read_http_response(result)); });
  is_accepted([&] { static_cast<void>(otlp_sink::read_grpc_response(result, input.size())); });
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const otlp::Signal& signal : otlp::kSignals) {
    check_request(signal, input);
    check_json(signal, input);
  }
  check_http2(input);
  check_response(input);
  return 0;
}
