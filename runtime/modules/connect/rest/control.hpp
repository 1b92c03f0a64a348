// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/api/http/router.hpp"

namespace sluice::connect {

struct ControlReply {
  unsigned status = 0;
  boost::json::object body{};

  [[nodiscard]] bool ok() const { return status < 300; }
  // Whether this is the error with that code, such as "pipeline.busy".
  [[nodiscard]] bool is(std::string_view code) const;
  // An error with the same class of status, and the same message.
  [[nodiscard]] std::unexpected<Error> failure() const;
};

// Calls the daemon's own HTTP API in process, as an admin. In a cluster, its handlers forward a request to the connector's node.
// Thread-safe. The calls block.
class Control {
 public:
  explicit Control(http::Router router) : router_(std::move(router)) {}

  [[nodiscard]] ControlReply call(const std::string& method, std::vector<std::string> segments, const std::stop_token& stop,
                                  std::string request_body = {}) const;
  // Calls /api/v1/connectors/{key}/{action}. An empty action gets the status.
  [[nodiscard]] ControlReply on_connector(const std::string& key, const std::string& action, const std::stop_token& stop) const;
  // Repeats on_connector() until `is_final` accepts the reply, for a few seconds at most, and returns the last reply. Other nodes take
  // up to a second to load a changed definition.
  [[nodiscard]] ControlReply settle(const std::string& key, const std::string& action, const std::stop_token& stop,
                                    const std::function<bool(const ControlReply&)>& is_final) const;

 private:
  http::Router router_;
};

// Returns the string at a JSON pointer, or an empty string.
[[nodiscard]] std::string text_at(const boost::json::value& from, std::string_view pointer);

}  // namespace sluice::connect
