// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <span>

#include "runtime/api/http/access/role.hpp"

namespace sluice::http {
namespace {

constexpr auto kAnonymousRoutes = std::to_array<std::string_view>({
    "/",
    "/console/{file}",
    "/console/{folder}/{file}",
    "/health",
    "/api/v1/openapi.json",
    "/api/v1/whoami",
});

constexpr auto kMonitoringRoutes = std::to_array<std::string_view>({"/health", "/metrics", "/ready", "/ready/{key}"});

constexpr auto kReadOnlyRoutes = std::to_array<std::string_view>({
    "/api/v1/cluster",
    "/api/v1/cluster/backup-cut",
    "/api/v1/connectors",
    "/api/v1/connectors/{key}",
    "/api/v1/connectors/{key}/actions",
    "/api/v1/connectors/{key}/audit",
    "/api/v1/connectors/{key}/dead-letters",
    "/api/v1/connectors/{key}/dead-letters/{offset}",
    "/api/v1/connectors/{key}/logs",
    "/api/v1/connectors/{key}/state",
    "/api/v1/connectors/{key}/why",
    "/api/v1/definitions",
    "/api/v1/definitions/{key}",
    "/api/v1/definitions/{key}/versions",
    "/api/v1/definitions/{key}/versions/{version}",
    "/api/v1/groups",
    "/api/v1/groups/{group}",
    "/api/v1/import/topics/{name}",
    "/api/v1/import/topics/{name}/digests",
    "/api/v1/nodes",
    "/api/v1/plugins",
    "/api/v1/problems",
    "/api/v1/removed-jobs",
    "/api/v1/topics",
    "/api/v1/topics/{stream}/{topic}",
    "/api/v1/topics/{stream}/{topic}/records",
    "/api/v1/topics/{stream}/{topic}/search",
    "/api/v1/version",
});

// The schema registry's listener.
constexpr auto kRegistryPrefixes =
    std::to_array<std::string_view>({"/compatibility/", "/config", "/contexts", "/mode", "/schemas", "/subjects"});

bool is_registry_route(std::string_view pattern) {
  return std::ranges::any_of(kRegistryPrefixes, [pattern](std::string_view prefix) { return pattern.starts_with(prefix); });
}

// Its POST routes only read, except for the one that registers a schema.
Role registry_role(std::string_view method, std::string_view pattern) {
  if (method == "POST" && pattern == "/subjects/{subject}/versions") return Role::kReadWrite;
  return method == "GET" || method == "POST" ? Role::kReadOnly : Role::kAdmin;
}

bool lists_route(std::span<const std::string_view> patterns, std::string_view method, std::string_view pattern) {
  return method == "GET" && std::ranges::find(patterns, pattern) != patterns.end();
}

}  // namespace

std::string_view to_string(Role role) {
  if (role == Role::kAdmin) return "admin";
  if (role == Role::kReadWrite) return "read_write";
  return role == Role::kReadOnly ? "read_only" : "anonymous";
}

Role parse_role(std::string_view name) {
  for (const Role role : {Role::kReadOnly, Role::kReadWrite, Role::kAdmin}) {
    if (name == to_string(role)) return role;
  }
  return Role::kAnonymous;
}

bool accepts_limited_keys(std::string_view method, std::string_view pattern) {
  if (is_registry_route(pattern)) return registry_role(method, pattern) != Role::kAdmin;
  if (lists_route(kAnonymousRoutes, method, pattern) || pattern.starts_with("/api/v1/topics/{stream}/")) return true;
  return pattern == "/api/v1/version" || (pattern == "/api/v1/topics" && (method == "GET" || method == "POST"));
}

Role required_role(std::string_view method, std::string_view pattern) {
  if (is_registry_route(pattern)) return registry_role(method, pattern);
  if (method == "GET" && pattern.starts_with("/connector")) return Role::kReadOnly;  // the listener of Kafka Connect's API
  if (method == "POST" && pattern == "/api/v1/topics/{stream}/{topic}/records") return Role::kReadWrite;
  if (lists_route(kAnonymousRoutes, method, pattern)) return Role::kAnonymous;
  if (lists_route(kReadOnlyRoutes, method, pattern) || is_monitoring_route(method, pattern)) return Role::kReadOnly;
  return method == "POST" && pattern == kRunActionRoute ? Role::kReadOnly : Role::kAdmin;
}

bool is_monitoring_route(std::string_view method, std::string_view pattern) {
  return lists_route(kMonitoringRoutes, method, pattern);
}

}  // namespace sluice::http
