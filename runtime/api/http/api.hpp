// SPDX-License-Identifier: Apache-2.0
// The routes of the daemon. docs/reference/http.md is the specification; each api_*.cpp holds the handlers of one noun.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "runtime/api/http/routed_topics.hpp"
#include "runtime/api/http/router.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/store/store.hpp"

namespace sluice::definitions {
class Provider;
class Service;
}  // namespace sluice::definitions

namespace sluice::http {

inline constexpr std::uint64_t kBodyBytesMaxRecords = 16ULL << 20;  // of a produce request
inline constexpr std::uint64_t kConsumeRecordsMax = 10'000;
inline constexpr std::uint64_t kConsumeBytesMax = 8ULL << 20;
inline constexpr std::uint64_t kConsumeWaitMaxMs = 30'000;
inline constexpr std::uint64_t kDeadLettersMax = 1000;

// What handlers work on. Owned by the daemon, which stops the server before any of it goes; thread-safe.
struct Api {
  const store::Store& store;
  pipeline::Supervisor& supervisor;
  plugin::PluginCatalog& plugins;
  definitions::Service& definition_service;
  const definitions::Provider* provider;  // null if none is configured
  std::string version;
  const Clock& clock;
  Random& random;
  std::function<pipeline::ReloadReport(bool dry_run)> reload;
  // Validates the connector's plugin, then restarts the connector.
  std::function<Result<void>(const std::string& key)> restart;
  std::function<void()> on_purged{};  // a connector's positions were deleted
  // Says if the daemon's own certificate has expired or is about to. May be empty.
  std::function<std::optional<plugin::Condition>()> certificate_expiry{};
  std::atomic<bool> started = false;              // the connectors have been handed to the supervisor
  std::atomic<bool> stopping = false;             // the daemon drains
  std::atomic<std::uint32_t> next_partition = 0;  // of produced records that name none and have no key
  RoutedTopics routed_topics{};
  std::mutex dead_letter_edits{};  // concurrent edits would fence each other
};

// http.not_ready before: a connector that is about to start would be said not to exist.
[[nodiscard]] Result<void> check_started(const Api& api);

using ApiHandler = Result<Response> (*)(Api&, const Request&);
// Calls `handle` if check_started() passes.
[[nodiscard]] Handler once_started(Api& api, ApiHandler handle);

// The part of /metrics that compares the configuration on disk with the loaded one.
[[nodiscard]] std::string config_metrics(const Api& api);

[[nodiscard]] Router make_router(Api& api, const std::vector<std::string>& allowed_hosts);

void add_health_routes(Router& router, Api& api);
void add_problem_routes(Router& router, Api& api);
void add_topic_routes(Router& router, Api& api);
void add_record_routes(Router& router, Api& api);
void add_search_route(Router& router, Api& api);
void add_connector_routes(Router& router, Api& api);
void add_action_routes(Router& router, Api& api);
void add_definition_routes(Router& router, Api& api);
void add_authoring_routes(Router& router, Api& api);
void add_job_routes(Router& router, Api& api);
void add_reload_routes(Router& router, Api& api);
void add_dead_letter_routes(Router& router, Api& api);

}  // namespace sluice::http
