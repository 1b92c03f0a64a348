// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/kafka/calls.hpp"

#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "core/base/random.hpp"
#include "runtime/api/http/errc.hpp"

namespace sluice::workers {

namespace {

// A message is one of these tags, `<caller>/<random>`, a newline and JSON.
constexpr char kRequestTag = '?';
constexpr char kResponseTag = '!';
constexpr std::chrono::milliseconds kResponseSlice{200};

std::string call_message(char tag, const std::string& id, Bytes body) {
  return fmt::format("{}{}\n{}", tag, id, as_text(body));
}

}  // namespace

Calls::Calls(store::kafka::InternalTopics& internal, Handler handler) : internal_(internal), handler_(std::move(handler)) {
  internal_.set_receiver([this](std::string_view message) { receive(message); });
}

Calls::~Calls() {
  internal_.set_receiver({});
  stop_.request_stop();
}

Result<http::Response> Calls::call(const std::string& node, const cluster::ForwardedRequest& request,
                                   const std::function<bool()>& keep_waiting) {
  const std::string id = internal_.config().node + "/" + to_hex(system_random().next_u128());
  std::unique_lock lock(mutex_);
  const auto slot = pending_.try_emplace(id).first;
  lock.unlock();
  const auto sent = internal_.send_to(node, call_message(kRequestTag, id, cluster::encode(request)));
  lock.lock();
  while (sent && !slot->second && keep_waiting()) responded_.wait_for(lock, kResponseSlice);
  std::optional<http::Response> response = std::move(slot->second);
  pending_.erase(slot);
  SLUICE_CHECK(sent);
  if (!response) return fail(http::Errc::kNotReady, fmt::format("worker '{}' did not respond", node));
  return *std::move(response);
}

void Calls::receive(std::string_view message) {
  const std::size_t newline = message.find('\n', 1);
  if (newline == std::string_view::npos) return;
  const std::string id(message.substr(1, newline - 1));
  const std::string_view body = message.substr(newline + 1);
  if (message.front() == kRequestTag) return threads_.run([this, id, copy = std::string(body)] { serve(id, copy); });
  const std::lock_guard lock(mutex_);
  if (const auto slot = pending_.find(id); slot != pending_.end()) slot->second = cluster::decode_response(as_bytes(body));
  responded_.notify_all();
}

void Calls::serve(const std::string& id, const std::string& body) {
  auto forwarded = cluster::decode_request(as_bytes(body));
  if (!forwarded || stop_.stop_requested()) return;
  forwarded->request.stop = stop_.get_token();
  const auto respond = [&](const http::Response& response) {
    return internal_.send_to(id.substr(0, id.find('/')), call_message(kResponseTag, id, cluster::encode(response)));
  };
  try {
    if (const auto sent = respond(handler_(*forwarded)); !sent) std::ignore = respond(http::problem(sent.error()));
  } catch (const std::exception& error) {
    std::ignore = respond(http::problem(Error(Errc::kInternal, error.what())));
  }
}

}  // namespace sluice::workers
