// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <fmt/format.h>
#include <unistd.h>

#include <atomic>
#include <fstream>
#include <sstream>

#include <sluice/testing/conformance.hpp>
#include <sluice/testing/loopback_server.hpp>

#include "connectors/lib/s3/client.hpp"

namespace sluice::s3 {

using Lines = std::vector<std::string>;

// A new bucket on the server that s3_test.py started, and a proxy that injects faults between it and the connector.
class TestBucket {
 public:
  enum class Fault : std::uint8_t { kBusy, kLostResponse, kErrorWithStatus200 };

  TestBucket() { client_.put("", ""); }

  [[nodiscard]] std::string config(const std::string& options) const {
    return fmt::format(R"({{"url":"{}","bucket":"{}","aws":{{"access_key_id":"{}","secret_access_key":"{}"}},{}}})", proxy_.url(),
                       settings_.bucket, settings_.aws.access_key_id, settings_.aws.secret_access_key.reveal(), options);
  }
  [[nodiscard]] Client& client() { return client_; }
  [[nodiscard]] testing::LoopbackServer& proxy() { return proxy_; }

  // Fails the n-th request from now, counted from 0.
  void fail(std::size_t n, Fault fault = Fault::kBusy) {
    fault_ = fault;
    failing_request_ = requests_ + n;
  }
  // Answers requests whose target contains `text` with AccessDenied.
  void deny(const char* text) { denied_ = text; }
  void hang() { hang_from_ = requests_.load(); }
  void let_go() { hang_from_ = SIZE_MAX; }
  [[nodiscard]] bool wait_until_hanging(Duration timeout) const { return proxy_.wait_for_requests(hang_from_ + 1, timeout); }

  [[nodiscard]] testing::HttpReply forward(const testing::HttpSeen& request) const {
    std::vector<HttpHeader> headers;
    headers.reserve(request.headers.size());
    for (const auto& [name, value] : request.headers) headers.push_back({name, value});
    HttpClient http({.max_body = 16 * kMiB}, {});
    const HttpResult& result =
        http.perform({.method = request.method, .url = settings_.url + request.target, .headers = headers, .body = request.body});
    return {.status = result.status, .body = result.body, .headers = {{"ETag", result.header("ETag")}}};
  }

 private:
  static ClientSettings new_settings() {
    static int count = 0;
    const char* port = std::getenv("SLUICE_TEST_S3_PORT");  // NOLINT(concurrency-mt-unsafe): no test modifies the environment
    if (port == nullptr) throw std::runtime_error("run this test through s3_test.py, which starts the server");
    ClientSettings settings;
    settings.url = fmt::format("http://127.0.0.1:{}", port);
    settings.bucket = fmt::format("driver-{}-{}", ::getpid(), ++count);
    settings.aws.region = "us-east-1";
    settings.aws.access_key_id = "sluice-test";
    settings.aws.secret_access_key = Secret("test/only+secret");
    return settings;
  }
  testing::HttpReply reply(const testing::HttpSeen& request) {
    const std::size_t number = requests_++;
    if (number >= hang_from_) return {.action = testing::HttpReply::Action::kHang};
    if (const char* text = denied_; text != nullptr && request.target.contains(text)) {
      return {.status = 403, .body = "<Error><Code>AccessDenied</Code></Error>"};
    }
    if (number != failing_request_) return forward(request);
    if (fault_ == Fault::kLostResponse) (void)forward(request);
    return {.status = fault_ == Fault::kErrorWithStatus200 ? 200 : 503, .body = "<Error><Code>SlowDown</Code></Error>"};
  }

  ClientSettings settings_ = new_settings();
  testing::TestHost host_;
  Context context_{host_.table()};
  Client client_{settings_, context_};
  std::atomic<std::size_t> requests_ = 0;
  std::atomic<std::size_t> failing_request_ = SIZE_MAX;
  std::atomic<std::size_t> hang_from_ = SIZE_MAX;
  std::atomic<const char*> denied_ = nullptr;
  std::atomic<Fault> fault_ = Fault::kBusy;
  testing::LoopbackServer proxy_{[this](const testing::HttpSeen& request) { return reply(request); }};
};

template <typename Subject>
struct WithBucket : Subject {
  void hang() override { bucket.hang(); }
  bool wait_until_hanging(std::chrono::milliseconds timeout) override { return bucket.wait_until_hanging(timeout); }
  void let_go() override { bucket.let_go(); }

  TestBucket bucket;
};

}  // namespace sluice::s3
