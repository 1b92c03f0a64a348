// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <array>
#include <future>
#include <string>
#include <vector>

#include <sluice/http_client.hpp>
#include <sluice/testing/plugin_subject.hpp>

#include "connectors/lib/otlp/grpc.hpp"
#include "connectors/lib/otlp/request_builder.hpp"

namespace sluice::otlp_source {
namespace {

// A gRPC sender that exports one log record after the other, each until it is acknowledged.
class GrpcSender final : public testing::PluginSourceSubject<testing::kNoFailures | testing::kNoHanging | testing::kNoUnreadable |
                                                             testing::kNoOlderStates | testing::kNoSplits | testing::kNoConnectionFaults> {
 public:
  [[nodiscard]] std::string config() const override { return R"({"grpc_port": 0, "http_port": 0})"; }
  testing::SourceDriver& make() override { return *plugin_.emplace(); }
  void discard() override { plugin_.reset(); }
  std::vector<std::string> rows() override {
    std::vector<std::string> events;
    events.reserve(15);
    for (int i = 0; i < 15; ++i) {
      events.push_back(R"({"timestamp":"1970-01-01T00:00:01.000000Z","message":"row )" + std::to_string(i) +
                       R"(","attributes":{},"time_unix_nano":1000000000,"resource":{},"otlp_signal":"logs"})");
    }
    return events;
  }
  void wait_for_rows() override {
    // Only a success has a message. libcurl 7.88 drops the trailers if the source closes the connection right after them.
    if (response_.valid() && response_.get().body == otlp::frame_grpc_message({})) ++next_;
    if (next_ == rows().size()) return;
    response_ = std::async(std::launch::async, [url = address(), event = rows()[next_]] { return export_event(url, event); });
    plugin_->host().wait_for_wake();
  }

 private:
  std::string address() {
    std::string url;
    for (const testing::LogLine& line : plugin_->host().logs()) {
      if (const std::size_t start = line.text.find("http://"); start != std::string::npos) url = line.text.substr(start);
    }
    return url;
  }

  static HttpResult export_event(const std::string& address, const std::string& event) {
    JsonDocument document;
    otlp::RequestBuilder request(otlp::kSignals.front());
    request.add_event(document.parse(event));
    const std::string url = address + std::string(otlp::kSignals.front().grpc_path);
    const std::string body = otlp::frame_grpc_message({.bytes = request.finish()});
    const std::array<HttpHeader, 1> headers{{{"Content-Type", otlp::kGrpcType}}};
    return http_perform_once({}, {.method = "POST", .url = url, .headers = headers, .body = body, .http2 = true});
  }

  std::future<HttpResult> response_;
  std::optional<testing::PluginSource> plugin_;
  std::size_t next_ = 0;
};
SLUICE_SOURCE_CONFORMANCE(OtlpSourceConformance, GrpcSender);

}  // namespace
}  // namespace sluice::otlp_source
