// SPDX-License-Identifier: Apache-2.0
// Kafka Connect's REST API. docs/reference/connect-api.md is the specification.
#pragma once

#include <functional>
#include <string>

#include "runtime/api/http/router.hpp"
#include "runtime/modules/connect/rest/connectors.hpp"

namespace sluice::connect {

struct WorkerInfo {
  std::string version{};                   // Sluice's
  std::string cluster_id{};                // as the Kafka listener reports it
  std::function<std::string()> address{};  // host:port of the listener
  std::function<bool()> is_started{};      // whether the daemon has loaded its connectors
};

// `connectors` outlives the router.
[[nodiscard]] http::Router make_router(Connectors& connectors, WorkerInfo worker);

// Turns a problem document into Connect's {error_code, message}.
[[nodiscard]] http::Response translate_problem(http::Response response);

// Reads it from the body of POST /connectors.
[[nodiscard]] Result<TargetState> initial_state(const boost::json::object& body);

}  // namespace sluice::connect
