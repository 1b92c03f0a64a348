// SPDX-License-Identifier: Apache-2.0
// A node makes at most five calls to the worker at a time. Further requests wait, and get 503 if no call ends for two seconds. Reads time
// out within 30 seconds, and changes after 100.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <vector>

#include "runtime/modules/connect/rest/messages.hpp"

namespace sluice::connect {

inline constexpr std::string_view kForwardingNeedsKey =
    "only a request with an admin key of `http.api_keys` is forwarded to the Connect worker; `anonymous_role` is not enough";

[[nodiscard]] inline bool has_admin_key(const http::Request& request) {
  return request.role == http::Role::kAdmin && !request.key_name.empty();
}

// Calls the REST API of a Kafka Connect worker. It never passes on a client's headers. Thread-safe; the calls block.
// A worker that is unreachable, or does not respond as Connect does, gives http.not_ready.
class WorkerClient {
 public:
  explicit WorkerClient(std::string url) : url_(std::move(url)) {}

  // Sends the request, and returns the response with the secrets masked that the request's role may not see.
  // Any request but a read needs an admin key.
  [[nodiscard]] Reply forward(const http::Request& request) const;
  // The body of a GET that must succeed with JSON of this kind. It is not masked.
  [[nodiscard]] Result<boost::json::value> get(std::vector<std::string> segments, boost::json::kind kind,
                                               const std::stop_token& stop) const;

 private:
  struct Answer {
    unsigned status = 0;
    boost::json::value body{};
  };
  [[nodiscard]] Result<Answer> call(const http::Request& request) const;
  // Limits the concurrent calls, so that a hung worker cannot occupy all threads of the listener.
  [[nodiscard]] Result<void> begin_call() const;
  void end_call() const;

  std::string url_;
  mutable std::mutex mutex_;  // guards the members below
  mutable std::condition_variable call_ended_;
  mutable std::size_t calls_ = 0;
  mutable std::chrono::steady_clock::time_point latest_call_;
};

}  // namespace sluice::connect
