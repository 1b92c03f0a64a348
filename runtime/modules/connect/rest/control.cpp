// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/control.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>

#include <boost/json.hpp>

#include "runtime/api/http/errc.hpp"
#include "runtime/definitions/errc.hpp"

namespace sluice::connect {
namespace json = boost::json;
namespace {

constexpr std::chrono::seconds kSettleTimeout{10};
constexpr std::chrono::milliseconds kSettleInterval{50};

}  // namespace

std::string text_at(const json::value& from, std::string_view pointer) {
  boost::system::error_code absent;
  const json::value* found = from.find_pointer(pointer, absent);
  return found != nullptr && found->is_string() ? std::string(found->get_string()) : std::string();
}

bool ControlReply::is(std::string_view code) const {
  return !ok() && text_at(body, "/code") == code;
}

std::unexpected<Error> ControlReply::failure() const {
  std::string message = text_at(body, "/detail");
  if (status == 400) return fail(http::Errc::kBadRequest, std::move(message));
  if (status == 409) return fail(definitions::Errc::kVersionConflict, std::move(message));
  return fail(http::Errc::kNotReady, std::move(message));
}

ControlReply Control::call(const std::string& method, std::vector<std::string> segments, const std::stop_token& stop,
                           std::string request_body) const {
  http::Request request;
  request.method = method;
  request.segments = std::move(segments);
  request.body = std::move(request_body);
  request.role = http::Role::kAdmin;
  request.stop = stop;
  const http::Head head{.method = method, .host = "localhost", .content_type = std::string(http::kJson), .has_request_header = true};
  const auto route = router_.admit(head, request);
  const http::Response response = route ? (*route)->handler(request) : http::problem(route.error());
  boost::system::error_code error;
  json::value body = json::parse(response.body, error);
  return {response.status, body.is_object() ? std::move(body.get_object()) : json::object()};
}

ControlReply Control::on_connector(const std::string& key, const std::string& action, const std::stop_token& stop) const {
  if (action.empty()) return call("GET", {"api", "v1", "connectors", key}, stop);
  return call("POST", {"api", "v1", "connectors", key, action}, stop);
}

ControlReply Control::settle(const std::string& key, const std::string& action, const std::stop_token& stop,
                             const std::function<bool(const ControlReply&)>& is_final) const {
  const auto deadline = std::chrono::steady_clock::now() + kSettleTimeout;
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any timer;
  while (true) {
    ControlReply reply = on_connector(key, action, stop);
    if (is_final(reply) || std::chrono::steady_clock::now() > deadline) return reply;
    if (timer.wait_for(lock, stop, kSettleInterval, [&] { return stop.stop_requested(); })) return reply;
  }
}

}  // namespace sluice::connect
