// SPDX-License-Identifier: Apache-2.0
// Runs the sink against a stand-in for an OTLP/HTTP server, behind a proxy that breaks connections.
#include <gtest/gtest.h>

#include <algorithm>
#include <mutex>
#include <string>
#include <vector>

#include <sluice/gzip.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/testing/fault_proxy.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/plugin_subject.hpp>

#include "connectors/lib/otlp/grpc.hpp"
#include "connectors/lib/otlp/to_json.hpp"
#include "export_response.hpp"

namespace {

using namespace sluice::testing;

class OtlpStandIn : public WithProxy<PluginSinkSubject<>> {
 public:
  OtlpStandIn() { proxy_.forward_to("127.0.0.1", server_.port()); }

  std::string config() const override {
    return R"({"protocol": "http/json", "compression": "none", "url": "http://)" + proxy_.address() + R"("})";
  }
  std::vector<std::string> stored() override {
    const std::lock_guard lock(mutex_);
    return stored_;
  }
  void refuse(const std::string& payload) override {
    const std::lock_guard lock(mutex_);
    refused_ = payload;
  }
  void fail_store(std::size_t n) override {
    const std::lock_guard lock(mutex_);
    until_failure_ = n + 1;
  }

 private:
  static std::string payload_of(sluice::JsonValue record) {
    if (record["body"].exists()) return std::string(record["body"]["stringValue"].text());
    std::string payload;
    sluice::JsonWriter json(payload);
    json.begin_object();
    for (const sluice::JsonValue attribute : record["attributes"]) {
      const sluice::JsonValue value = *attribute["value"].begin();
      json.key(attribute["key"].text());
      value.key() == "intValue" ? json.raw(value.text()) : json.value(value);
    }
    json.end_object();
    return payload;
  }

  HttpReply respond(const HttpSeen& request) {
    const std::lock_guard lock(mutex_);
    sluice::JsonDocument document;
    std::vector<std::string> payloads;
    for (const sluice::JsonValue resource : document.parse(request.body)["resourceLogs"]) {
      for (const sluice::JsonValue record : (*resource["scopeLogs"].begin())["logRecords"]) payloads.push_back(payload_of(record));
    }
    if (!payloads.empty() && until_failure_ > 0) {
      if (--until_failure_ == 0) return {.status = 503};
    }
    if (std::ranges::count(payloads, refused_) > 0) return {.status = 400};
    stored_.insert(stored_.end(), payloads.begin(), payloads.end());
    return {.status = 200};
  }

  std::mutex mutex_;
  std::vector<std::string> stored_;
  std::string refused_;
  std::size_t until_failure_ = 0;
  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

SLUICE_SINK_CONFORMANCE(OtlpSinkConformance, OtlpStandIn);

TEST(OtlpResponse, WithoutTrailersOnlyAGrpcMessageIsASuccess) {
  sluice::HttpResult result;
  result.end = sluice::HttpEnd::kAnswered;
  result.status = 200;
  result.header_lines = "content-type: application/grpc\r\n";
  EXPECT_THROW(static_cast<void>(sluice::otlp_sink::read_grpc_response(result, 1)), sluice::AmbiguousError);
  result.body.assign(5, '\0');
  EXPECT_EQ(sluice::otlp_sink::read_grpc_response(result, 1).rejected, 0);
  result.header_lines = "content-type: text/html\r\n";
  EXPECT_THROW(static_cast<void>(sluice::otlp_sink::read_grpc_response(result, 1)), sluice::ConnectorError);
  EXPECT_THROW(static_cast<void>(sluice::otlp_sink::read_http_response(result)), sluice::ConnectorError);
}

TEST(OtlpRequest, AnEmptyOneHasItsListInJson) {
  EXPECT_EQ(sluice::otlp::to_otlp_json(sluice::otlp::kSignals.front().request, ""), R"({"resourceLogs":[]})");
}

TEST(OtlpResponse, ACompressedPartialSuccessIsRead) {
  sluice::HttpResult result;
  result.header_lines = "grpc-status: 0\r\n";
  const std::string message = sluice::gzip_compress("\x0a\x07\x08\x02\x12\x03old");
  result.body = sluice::otlp::frame_grpc_message({.bytes = message, .is_compressed = true});
  const sluice::otlp_sink::PartialSuccess partial = sluice::otlp_sink::read_grpc_response(result, 1);
  EXPECT_EQ(partial.rejected, 2);
  EXPECT_EQ(partial.message, "old");
}

}  // namespace
