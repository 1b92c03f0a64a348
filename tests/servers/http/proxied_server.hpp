// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gmock/gmock.h>

#include <atomic>
#include <cstdlib>
#include <functional>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <sluice/http/service.hpp>
#include <sluice/json_document.hpp>
#include <sluice/testing/conformance.hpp>
#include <sluice/testing/loopback_server.hpp>

namespace sluice::http_test {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using testing::HttpReply;
using testing::HttpSeen;
using ::testing::IsEmpty;
using testing::TestRecord;
using Texts = std::vector<std::string>;
using Offsets = std::vector<std::uint64_t>;

inline std::string json_string(std::string_view text) {
  std::string out;
  append_json_string(text, out);
  return out;
}

inline std::string environment(const char* name) {
  const char* value = std::getenv(name);
  if (value == nullptr) throw std::runtime_error("this test needs a server: run it through tests/servers/catalogue_test.py");
  return value;
}

// The server that the adapter started, and a proxy that injects faults between it and the connector.
class ProxiedServer {
 public:
  explicit ProxiedServer(const std::string& scheme = "http") {
    direct_.url = scheme + "://127.0.0.1:" + environment("SLUICE_TEST_PORT");
    direct_.ca_file = environment("SLUICE_TEST_CA");
    direct_.timeout = std::chrono::minutes(2);
  }

  // A request of the test itself, which must succeed.
  std::string call(std::string_view method, const std::string& target, std::string_view body = {}) const {
    HttpServiceSettings settings = direct_;
    settings.username = "sluice";
    settings.password = Secret(environment("SLUICE_TEST_PASSWORD"));
    settings.headers["Content-Type"] = Secret("application/json");
    HttpService service(settings, {}, 64 * kMiB);
    const HttpResult& response = service.send({.method = method, .url = direct_.url + target, .body = body});
    if (response.status / 100 != 2) throw_http_error(response);
    return response.body;
  }
  HttpReply forward(const HttpSeen& request) const {
    std::vector<HttpHeader> headers;
    for (const auto& [name, value] : request.headers) {
      if (name != "content-length") headers.push_back({name, value});
    }
    HttpClient client(direct_.http_options(), {});
    const HttpResult& response =
        client.perform({.method = request.method, .url = direct_.url + request.target, .headers = headers, .body = request.body});
    return {.status = response.end == HttpEnd::kAnswered ? response.status : 502, .body = response.body};
  }
  // Handles one request with `script`, after `skip` others.
  void intercept(testing::LoopbackServer::Script script, std::size_t skip = 0) {
    const std::scoped_lock lock(mutex_);
    script_ = std::move(script);
    scripted_ = requests_ + skip;
  }
  // Replaces this text in every request, so that the server itself rejects a record.
  void corrupt(const std::string& text, const std::string& replacement) {
    const std::scoped_lock lock(mutex_);
    corruption_ = {text, replacement};
  }
  void lose_response(std::size_t skip = 0) {
    intercept(
        [this](const HttpSeen& request) {
          forward(request);
          return HttpReply{.status = 504};
        },
        skip);
  }
  [[nodiscard]] bool wait_for_intercept(Duration timeout) const { return proxy_.wait_for_requests(scripted_ + 1, timeout); }
  [[nodiscard]] std::vector<HttpSeen> seen() const { return proxy_.seen(); }
  // A configuration with the proxy's URL, the credentials and these members.
  [[nodiscard]] std::string config(const std::string& members) const {
    return R"({"timeout": "2m", "username": "sluice", "password": )" + json_string(environment("SLUICE_TEST_PASSWORD")) + R"(, "url": )" +
           json_string(proxy_.url()) + ", " + members + "}";
  }

 private:
  HttpServiceSettings direct_;
  std::mutex mutex_;
  testing::LoopbackServer::Script script_;
  std::atomic<std::size_t> scripted_ = SIZE_MAX;
  std::size_t requests_ = 0;
  std::pair<std::string, std::string> corruption_;
  testing::LoopbackServer proxy_{[this](HttpSeen request) {
    const std::scoped_lock lock(mutex_);
    const auto& [text, replacement] = corruption_;
    if (request.body.contains(text)) request.body.replace(request.body.find(text), text.size(), replacement);
    return requests_++ == scripted_ ? script_(request) : forward(request);
  }};
};

template <typename T, typename Server>
class ProxiedSubject : public testing::SinkSubjectOf<T> {
 public:
  void fail_store(std::size_t n) override { server_.lose_response(n); }
  void hang() override {
    server_.intercept([](const HttpSeen&) { return HttpReply{.action = HttpReply::Action::kHang}; });
  }
  bool wait_until_hanging(std::chrono::milliseconds timeout) override { return server_.wait_for_intercept(timeout); }
  void let_go() override {}

 protected:
  Server server_;
};

struct Delivery {
  Offsets rejected{};
  std::string error{};  // of a failure that the daemon would retry
  OutcomeScope scope = OutcomeScope::kConnector;
  std::uint64_t durable = 0;
};

template <typename T, typename Server>
class SinkTest : public ::testing::Test {
 protected:
  void open(const std::string& members) {
    sink_.emplace();
    if (const auto failure = (*sink_)->open(server_.config(members))) throw OutcomeError(*failure);
    (*sink_)->assign({testing::TestPartition{}, {.partition = 1}});
  }
  static std::vector<TestRecord> records_of(const Texts& payloads) {
    std::vector<TestRecord> records(payloads.size());
    for (std::size_t i = 0; i < payloads.size(); ++i) records[i].payload = payloads[i];
    return records;
  }
  Delivery send(const Texts& payloads, std::uint64_t offset = 0) { return send_records(records_of(payloads), offset); }
  Delivery send_records(std::vector<TestRecord> records, std::uint64_t offset = 0) {
    Delivery delivery;
    const auto note = [&](std::uint64_t at, const Outcome& failure) {
      if (failure.outcome_class == OutcomeClass::kPermanent) return delivery.rejected.push_back(at);
      EXPECT_EQ(failure.outcome_class, OutcomeClass::kTransient) << failure.text;
      delivery.scope = failure.scope;
      delivery.error = failure.text;
    };
    records[0].offset = offset;
    const testing::WriteReport report = (*sink_)->write({}, records);
    if (report.failure) note(0, *report.failure);
    for (const auto& failed : report.failed) note(offset + failed.index, failed.outcome);
    EXPECT_FALSE((*sink_)->flush());
    for (const auto& returned : (*sink_)->take_returned()) {
      if (returned.failure) note(returned.offset, *returned.failure);
    }
    delivery.durable = (*sink_)->durable_next({});
    return delivery;
  }

  Server server_;
  std::optional<testing::SinkOf<T>> sink_;
};

// The offsets of the dead letters of a delivery that is complete.
inline Offsets rejected(const Delivery& delivery) {
  EXPECT_EQ(delivery.error, "");
  return delivery.rejected;
}

inline void expect_blocked(const Delivery& delivery, const std::string& error, std::uint64_t offset = 0,
                           OutcomeScope scope = OutcomeScope::kConnector) {
  EXPECT_THAT(delivery.error, HasSubstr(error));
  EXPECT_EQ(delivery.scope, scope) << delivery.error;
  EXPECT_THAT(delivery.rejected, IsEmpty());
  EXPECT_EQ(delivery.durable, offset);
}

inline void expect_record_retried(const Delivery& delivery, const std::string& error, std::uint64_t offset = 0) {
  expect_blocked(delivery, error, offset, OutcomeScope::kRecord);
}

}  // namespace sluice::http_test
