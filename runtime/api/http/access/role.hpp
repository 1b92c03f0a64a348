// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string_view>

namespace sluice::http {

// Ordered: each role includes the rights of the previous one. kReadWrite may produce and consume, but not define connectors or administer
// topics.
enum class Role : std::uint8_t { kAnonymous, kReadOnly, kReadWrite, kAdmin };
[[nodiscard]] std::string_view to_string(Role role);
// Returns kAnonymous for an unknown name.
[[nodiscard]] Role parse_role(std::string_view name);

// The handler of this POST route requires kAdmin for an action that changes data.
inline constexpr std::string_view kRunActionRoute = "/api/v1/connectors/{key}/actions/{name}";

// The lowest role that may call a route. Routes that route_roles.cpp does not list require kAdmin.
[[nodiscard]] Role required_role(std::string_view method, std::string_view pattern);

// Whether a key that is limited to named streams may call a route. A `{stream}` in the path must then be one of them, and a handler that
// takes or lists topics in another way must call Request::may_use(). Routes that route_roles.cpp does not list refuse such keys.
[[nodiscard]] bool accepts_limited_keys(std::string_view method, std::string_view pattern);

// Whether the metrics listener serves the route. It does so without a key.
[[nodiscard]] bool is_monitoring_route(std::string_view method, std::string_view pattern);

}  // namespace sluice::http
