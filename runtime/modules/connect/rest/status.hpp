// SPDX-License-Identifier: Apache-2.0
// A connector's status in Kafka Connect's terms. Pure.
#pragma once

#include <string>
#include <string_view>

#include <boost/json/object.hpp>

#include "runtime/modules/connect/rest/connectors.hpp"

namespace sluice::connect {

inline constexpr std::string_view kFailedState = "FAILED";

// The state of a connector, and of its only task.
struct ConnectState {
  std::string_view state = "UNASSIGNED";
  std::string trace{};
  std::string worker_id{};
};

// `reported` is the connector's status in the daemon's own API, or null. `address` is this node's host:port.
[[nodiscard]] ConnectState connect_state(const StoredConnector& connector, const boost::json::value& reported, std::string_view address);

[[nodiscard]] boost::json::object task_status_json(const ConnectState& state);
[[nodiscard]] boost::json::object connector_status_json(const StoredConnector& connector, const ConnectState& state);

}  // namespace sluice::connect
