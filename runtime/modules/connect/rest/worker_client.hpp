// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "runtime/modules/connect/rest/messages.hpp"

namespace sluice::connect {

// Calls the REST API of a Kafka Connect worker. It never passes on a client's headers. Thread-safe; the calls block.
// A worker that is unreachable, or does not respond as Connect does, gives http.not_ready.
class WorkerClient {
 public:
  explicit WorkerClient(std::string url) : url_(std::move(url)) {}

  // Sends the request, and returns the response with the secrets masked that the request's role may not see.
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

  std::string url_;
};

}  // namespace sluice::connect
