// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/worker_client.hpp"

#include <algorithm>
#include <array>
#include <memory>

#include <fmt/format.h>
#include <sluice/http_client.hpp>

#include "runtime/api/http/client.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/url_secrets.hpp"
#include "runtime/modules/connect/rest/control.hpp"
#include "runtime/modules/connect/rest/submitted.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

constexpr std::size_t kWorkerCallsMax = 5;  // of the listener's 8 threads
constexpr std::chrono::seconds kWorkerStallTime{2};
constexpr std::chrono::seconds kWorkerNamesTimeout{10};
constexpr std::chrono::seconds kWorkerReadTimeout{30};
constexpr std::chrono::seconds kWorkerWriteTimeout{100};  // Connect gives up after 90 seconds
constexpr Size kWorkerResponseMax = 16 * kMiB;
// Sluice does not know which keys of a Java plugin are secret, so only an admin sees the values of others.
constexpr auto kPublicWorkerKeys = std::to_array<std::string_view>(
    {"name", "connector.class", "task.class", "tasks.max", "topics", "topics.regex", "key.converter", "value.converter"});

std::unexpected<Error> worker_unavailable(std::string_view why) {
  return fail(http::Errc::kNotReady, fmt::format("the Kafka Connect worker in `connect_api.worker` is not available: {}", why));
}

Result<std::string> worker_target(const http::Request& request) {
  std::string target;
  for (const std::string& segment : request.segments) {
    if (segment.empty() || segment == "." || segment == "..") return bad_connect_request("a part of the path is empty, `.` or `..`");
    target += '/' + http::encode_component(segment);
  }
  const auto add = [&](std::string_view name, std::string_view value) {
    target += fmt::format("{}{}={}", target.contains('?') ? '&' : '?', name, http::encode_component(value));
  };
  for (const auto& [name, value] : request.query) {
    if (name == "includeTasks" || name == "onlyFailed" || name == "connectorsOnly") add(name, value);
    if (name != "expand") continue;
    add(name, value.contains("info") ? "info" : value);
    if (value.contains("info") && value.contains("status")) add(name, "status");
  }
  return target;
}

// `key` is the name under which `value` stands.
void mask_worker_secrets(json::value& value, std::string_view key, bool is_in_config, bool is_admin) {
  if (auto* items = value.if_array()) {
    for (json::value& item : *items) mask_worker_secrets(item, key, is_in_config, is_admin);
  } else if (auto* object = value.if_object()) {
    const std::string validated_key = text_at(value, "/name");
    for (auto& member : *object) {
      const bool is_validated = key == "value" && member.key() == "value";
      mask_worker_secrets(member.value(), is_validated ? std::string_view(validated_key) : std::string_view(member.key()),
                          is_validated || key == "config", is_admin);
    }
  } else if (const auto* text = value.if_string()) {
    if (!is_admin && (key == "trace" || (is_in_config && std::ranges::count(kPublicWorkerKeys, key) == 0))) {
      value = kSecretMask;
    } else {
      value = is_in_config ? masked_config({{std::string(key), std::string(*text)}}).at(key) : json::value(mask_urls(*text));
    }
  }
}

}  // namespace

Result<void> WorkerClient::begin_call() const {
  std::unique_lock lock(mutex_);
  // A burst waits for a worker that makes progress. Once the worker has stalled, nobody waits.
  while (calls_ >= kWorkerCallsMax) {
    const auto deadline = latest_call_ + kWorkerStallTime;
    if (std::chrono::steady_clock::now() >= deadline) return worker_unavailable("too many requests are waiting for it; retry");
    call_ended_.wait_until(lock, deadline);
  }
  calls_ += 1;
  latest_call_ = std::chrono::steady_clock::now();
  return {};
}

void WorkerClient::end_call() const {
  const std::scoped_lock lock(mutex_);
  calls_ -= 1;
  call_ended_.notify_all();
}

Result<WorkerClient::Answer> WorkerClient::call(const http::Request& request) const {
  SLUICE_TRY(const std::string target, worker_target(request));
  const std::string url = url_ + target;
  const bool reads = request.method == "GET" || request.method == "HEAD";
  if (!reads && !has_admin_key(request)) return fail(http::Errc::kUnauthorized, std::string(kForwardingNeedsKey));
  SLUICE_CHECK(begin_call());
  const auto end = [](const WorkerClient* client) { client->end_call(); };
  const std::unique_ptr<const WorkerClient, decltype(end)> slot(this, end);
  const auto read_timeout = target == "/connectors" ? kWorkerNamesTimeout : kWorkerReadTimeout;
  // Connect ignores the last header and Sluice refuses it, so a URL that leads back to Sluice cannot start a loop.
  const std::vector<HttpHeader> headers{{"Accept", http::kJson}, {"Content-Type", http::kJson}, {"Sec-Fetch-Site", "cross-site"}};
  HttpRequest sent{.url = url, .headers = headers};
  if (!reads) {
    sent.method = request.method;
    sent.body = request.body;
  }
  const HttpResult result = http_perform_once({.connect_timeout = http::kConnectTimeout,
                                               .total_timeout = reads ? read_timeout : kWorkerWriteTimeout,
                                               .max_body = kWorkerResponseMax},
                                              sent, request.stop);
  if (result.body_cut) return worker_unavailable("its response is larger than 16 MiB");
  if (result.end != HttpEnd::kAnswered) return worker_unavailable(result.summary);
  if (result.header("Server") == "sluice") return worker_unavailable("the URL leads to Sluice; give the worker's own address");
  if (result.status == 401 || result.status == 403)
    return worker_unavailable("it refuses the login; write it in the URL as USER:PASSWORD@");
  boost::system::error_code error;
  Answer answer{static_cast<unsigned>(result.status), result.body.empty() ? json::value() : json::parse(result.body, error)};
  const bool is_success = result.status / 100 == 2;
  const bool is_error = result.status >= 400 && result.status < 600 && answer.body.is_object();
  if (error || (!is_success && !is_error))
    return worker_unavailable(fmt::format("it responded with {}, but not as Connect does", result.status));
  return answer;
}

Reply WorkerClient::forward(const http::Request& request) const {
  SLUICE_TRY(Answer answer, call(request));
  if (answer.body.is_null()) return http::Response{.status = answer.status, .content_type = ""};
  const std::vector<std::string>& path = request.segments;
  const bool is_config = answer.status == 200 && path.size() == 3 && path[0] == "connectors" && path[2] == "config";
  mask_worker_secrets(answer.body, is_config ? "config" : "", /*is_in_config=*/false, has_admin_key(request));
  http::Response response = connect_json(answer.body, answer.status);
  if (answer.status == 201)
    response.headers.emplace_back("Location", "/connectors/" + http::encode_component(text_at(answer.body, "/name")));
  return response;
}

Result<json::value> WorkerClient::get(std::vector<std::string> segments, json::kind kind, const std::stop_token& stop) const {
  http::Request request;
  request.method = "GET";
  request.segments = std::move(segments);
  request.stop = stop;
  SLUICE_TRY(Answer answer, call(request));
  if (answer.status == 200 && answer.body.kind() == kind) return std::move(answer.body);
  return worker_unavailable(
      fmt::format("it responded with {}: {}", answer.status, clean_text(text_at(answer.body, "/message"), kNameInProblemBytesMax)));
}

}  // namespace sluice::connect
