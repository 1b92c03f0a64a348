// SPDX-License-Identifier: Apache-2.0
// Runs src/loki_sink.cpp against a stand-in for its API, behind a proxy that breaks connections.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/testing/fault_proxy.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/plugin_subject.hpp>

namespace {

using namespace sluice::testing;

class StandIn : public WithProxy<PluginSinkSubject<>> {
 public:
  StandIn() { proxy_.forward_to("127.0.0.1", server_.port()); }

  std::string config() const override { return R"({"url": "http://)" + proxy_.address() + R"("})"; }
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
  bool fails_now() {
    if (until_failure_ == 0) return false;
    return --until_failure_ == 0;
  }

  HttpReply respond(const HttpSeen& request) {
    const std::lock_guard lock(mutex_);
    sluice::JsonDocument document;
    std::vector<std::string> lines;
    for (const sluice::JsonValue stream : document.parse(request.body)["streams"]) {
      for (const sluice::JsonValue entry : stream["values"]) lines.emplace_back((*++entry.begin()).text());
    }
    if (lines.empty()) return {.status = 422};
    if (fails_now()) return {.status = 260};
    if (std::ranges::count(lines, refused_) > 0) return {.status = 400};
    stored_.insert(stored_.end(), lines.begin(), lines.end());
    return {.status = 204};
  }

  std::mutex mutex_;
  std::vector<std::string> stored_;
  std::string refused_;
  std::size_t until_failure_ = 0;
  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

SLUICE_SINK_CONFORMANCE(LokiSinkConformance, StandIn);

}  // namespace
