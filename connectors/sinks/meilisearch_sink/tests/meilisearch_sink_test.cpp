// SPDX-License-Identifier: Apache-2.0
// Runs the sink against a stand-in for its API, behind a proxy that breaks connections.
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

  std::string config() const override { return R"({"payload_field": "text", "url": "http://)" + proxy_.address() + R"("})"; }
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
    if (request.method == "GET") return request.target.starts_with("/tasks") ? HttpReply{.body = task_} : HttpReply{.status = 404};
    std::vector<std::string> texts;
    for (const sluice::JsonValue row : document.parse(request.body)) texts.emplace_back(row["text"].text());
    if (fails_now()) {
      task_ = R"({"status": "failed", "error": {"code": "no_space_left_on_device"}})";
    } else if (std::ranges::count(texts, refused_) > 0) {
      task_ = R"({"status": "failed", "error": {"code": "invalid_document_id"}})";
    } else {
      task_ = R"({"status": "succeeded"})";
      stored_.insert(stored_.end(), texts.begin(), texts.end());
    }
    return {.status = 202, .body = R"({"taskUid": 1})"};
  }

  std::mutex mutex_;
  std::vector<std::string> stored_;
  std::string refused_;
  std::size_t until_failure_ = 0;
  std::string task_ = "{}";
  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

SLUICE_SINK_CONFORMANCE(MeilisearchSinkConformance, StandIn);

}  // namespace
