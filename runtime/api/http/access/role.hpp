// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>

namespace sluice::http {

// Ordered: each role includes the rights of the previous one.
enum class Role : std::uint8_t { kAnonymous, kReadOnly, kAdmin };
[[nodiscard]] std::string_view to_string(Role role);

// The handler of this POST route requires kAdmin for an action that changes data.
inline constexpr std::string_view kRunActionRoute = "/api/v1/connectors/{key}/actions/{name}";

// The lowest role that may call a route. Routes that route_roles.cpp does not list require kAdmin.
[[nodiscard]] Role required_role(std::string_view method, std::string_view pattern);

// Whether the metrics listener serves the route. It does so without a key.
[[nodiscard]] bool is_monitoring_route(std::string_view method, std::string_view pattern);

}  // namespace sluice::http
