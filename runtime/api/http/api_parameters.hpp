// SPDX-License-Identifier: Apache-2.0
// Private to runtime/api/http: what several handlers read from paths and queries.
#pragma once

#include "core/client/topic.hpp"
#include "runtime/api/http/message.hpp"

namespace sluice::http {

// {stream} and {topic} of the route.
[[nodiscard]] inline client::TopicName topic_parameter(const Request& request) {
  return {.stream = request.parameters.at("stream"), .topic = request.parameters.at("topic")};
}

// A number in the path, or nothing if the route has no such parameter.
[[nodiscard]] inline Result<std::optional<std::uint64_t>> number_parameter(const Request& request, const std::string& name,
                                                                           std::uint64_t max) {
  Request as_query;
  as_query.query = request.parameters;
  return query_number(as_query, name, max);
}

}  // namespace sluice::http
