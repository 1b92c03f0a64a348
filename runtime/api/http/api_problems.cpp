// SPDX-License-Identifier: Apache-2.0
// What needs an operator's attention on this node.
#include <algorithm>

#include <fmt/format.h>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/metrics/config_metrics.hpp"
#include "runtime/definitions/service.hpp"

namespace sluice::http {
namespace {

// How far the newest record is dated in the future. A cluster compares the clocks of its members instead.
std::chrono::seconds clock_behind_records(const Api& api) {
  const auto loaded = api.definition_service.loaded();
  if (loaded->daemon.kafka || (loaded->daemon.cluster && loaded->daemon.cluster->members.size() > 1)) return {};
  std::chrono::microseconds behind{0};
  for (const client::TopicInfo& topic : api.store.topics.list_topics().value_or(std::vector<client::TopicInfo>{})) {
    for (const client::PartitionInfo& partition : topic.partitions) behind = std::max(behind, partition.clock_behind);
  }
  return std::chrono::duration_cast<std::chrono::seconds>(behind);
}

Response list_node_problems(const Api& api) {
  boost::json::array problems;
  const auto add = [&](const char* code, const std::string& text, const char* hint) {
    problems.push_back(boost::json::object{{"code", code}, {"text", text}, {"hint", hint}});
  };
  if (const client::StorageRoom room = api.store.monitor.storage_room(); !room.takes_messages) {
    add("log.storage_full", fmt::format("The disk of this node is full: {} MiB are free", room.free_bytes >> 20U),
        "The node stores no new records. Free disk space, or run `sluice topic purge` or `sluice topic retention`.");
  }
  if (const std::chrono::seconds behind = clock_behind_records(api); behind.count() > 0) {
    add("log.clock_behind", fmt::format("The clock of this node is {} s behind its newest record", behind.count()),
        "The clock is wrong, or was wrong when the record was stored. Run `sluice doctor`.");
  }
  return json_response(boost::json::object{{"problems", problems}});
}

}  // namespace

std::string config_metrics(const Api& api) {
  const auto loaded = api.definition_service.loaded();
  metrics::ConfigSnapshot snapshot{.last_reload_successful = loaded->is_valid,
                                   .changed_files = definitions::count_changed_files(*loaded),
                                   .settings_needing_restart = loaded->settings_needing_restart};
  for (const auto& [key, entry] : loaded->entries) snapshot.rejected[entry.running_key] = !entry.rejected.empty();
  return metrics::expose_config(snapshot);
}

void add_problem_routes(Router& router, Api& api) {
  router.add({.method = "GET", .pattern = "/api/v1/problems", .handler = [&api](const Request&) { return list_node_problems(api); }});
}

}  // namespace sluice::http
