// SPDX-License-Identifier: Apache-2.0
// What needs an operator's attention on this node.
#include <algorithm>
#include <filesystem>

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

std::optional<plugin::Condition> own_certificate_expiry(const Api& api) {
  return api.certificate_expiry ? api.certificate_expiry() : std::nullopt;
}

boost::json::array node_problems(const Api& api) {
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
  if (const auto expiry = own_certificate_expiry(api)) add(expiry->code.c_str(), "On this node, " + expiry->text, expiry->hint.c_str());
  return problems;
}

// Null on the Kafka back end, which keeps no records on this node.
boost::json::value node_disk(const Api& api, const config::DaemonConfig& daemon) {
  if (daemon.kafka) return nullptr;
  const client::StorageRoom room = api.store.monitor.storage_room();
  const char* const shortage = room.takes_operations ? "low" : "full";
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(daemon.data_dir, error);
  return boost::json::object{
      {"state", room.takes_messages ? "ok" : shortage}, {"free_bytes", room.free_bytes}, {"total_bytes", error ? 0 : space.capacity}};
}

boost::json::object rejected_configuration(const definitions::Loaded& loaded) {
  std::vector<std::string> keys;
  for (const auto& [key, entry] : loaded.entries) {
    if (!entry.rejected.empty()) keys.push_back(key);
  }
  const std::string text =
      keys.empty() ? "The configuration was rejected" : fmt::format("The configuration of {} was rejected", fmt::join(keys, ", "));
  return {{"code", "config.rejected"}, {"text", text}, {"hint", "Run `sluice reload` to see the errors, fix them, and run it again."}};
}

// ApiForwarder adds the name and the other nodes.
Response list_nodes(const Api& api) {
  const auto loaded = api.definition_service.loaded();
  boost::json::array problems = node_problems(api);
  if (!loaded->is_valid) problems.push_back(rejected_configuration(*loaded));
  boost::json::array nodes;
  nodes.push_back(boost::json::object{
      {"name", nullptr}, {"version", api.version}, {"disk", node_disk(api, loaded->daemon)}, {"problems", std::move(problems)}});
  return json_response(boost::json::object{{"nodes", std::move(nodes)}});
}

}  // namespace

std::string config_metrics(const Api& api) {
  const auto loaded = api.definition_service.loaded();
  metrics::ConfigSnapshot snapshot{.last_reload_successful = loaded->is_valid,
                                   .changed_files = definitions::count_changed_files(*loaded),
                                   .settings_needing_restart = loaded->settings_needing_restart,
                                   .certificate_expires = own_certificate_expiry(api).has_value()};
  for (const auto& [key, entry] : loaded->entries) snapshot.rejected[entry.running_key] = !entry.rejected.empty();
  return metrics::expose_config(snapshot);
}

void add_problem_routes(Router& router, Api& api) {
  const Handler problems = [&api](const Request&) { return json_response(boost::json::object{{"problems", node_problems(api)}}); };
  router.add({.method = "GET", .pattern = "/api/v1/problems", .handler = problems});
  router.add({.method = "GET", .pattern = "/api/v1/nodes", .handler = [&api](const Request&) { return list_nodes(api); }});
}

}  // namespace sluice::http
