// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/status/status_report.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/node/disk/disk_room.hpp"
#include "runtime/app/commands/online/connector_health.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

void add_status_problem(json::array& problems, const std::string& text, std::string_view hint = {}, const json::value& node = {}) {
  problems.push_back(json::object{{"node", node}, {"text", text}, {"hint", hint}});
}

json::value disk_with_watermarks(json::value disk) {
  const std::uint64_t total = number_or_zero(disk, "total_bytes");
  if (total == 0) return disk;
  node::DiskRoom room;
  std::ignore = room.observe({.free = number_or_zero(disk, "free_bytes"), .total = total});
  disk.as_object()["low_bytes"] = room.low_bytes();
  disk.as_object()["full_bytes"] = room.full_bytes();
  return disk;
}

// `reported` is null for a node that did not respond, or whose release lacks the route.
json::object node_status(const json::value& name, const json::value& state, const json::value& reported, json::array& problems) {
  for (const json::value& problem : array_field(reported, "problems")) {
    // The cluster reports a member's full disk.
    if (state == "disk_full" && value_field(problem, "code") == "log.storage_full") continue;
    add_status_problem(problems, text_field(problem, "text"), text_field(problem, "hint"), name);
  }
  return {{"name", name},
          {"state", state},
          {"version", value_field(reported, "version")},
          {"disk", disk_with_watermarks(value_field(reported, "disk"))},
          {"kafka_listeners", value_field(reported, "kafka_listeners")}};
}

json::array nodes_status(const StatusResponses& responses, json::array& problems) {
  const json::array& reported = array_field(responses.nodes, "nodes");
  json::array nodes;
  if (responses.cluster.is_null()) {
    for (const json::value& node : reported) nodes.push_back(node_status(nullptr, "up", node, problems));
    return nodes;
  }
  const bool is_kafka = value_field(responses.cluster, "backend") == "kafka";
  if (!is_kafka && value_field(responses.cluster, "quorum") == false) {
    add_status_problem(problems, "this node has no quorum", "Start the missing nodes, or repair the network.",
                       value_field(responses.cluster, "node"));
  }
  for (const json::value& member : array_field(responses.cluster, "members")) {
    const json::value& name = value_field(member, "name");
    const json::value& state = value_field(member, "state");
    const auto* const own = std::ranges::find_if(reported, [&](const json::value& node) { return value_field(node, "name") == name; });
    nodes.push_back(node_status(name, state, own == reported.end() ? json::value() : *own, problems));
    // A worker has no data and stays listed after it is retired, so only its connectors count.
    if (is_kafka || state == "up" || state == "disk_full") continue;
    if (state == "unreachable") {
      add_status_problem(problems, "the node is unreachable", "Start it, or repair the network.", name);
    } else {
      add_status_problem(problems, state == "stopping" ? "the node is stopping" : "the node is catching up",
                         "If this persists, run `sluice cluster status --replicas`.", name);
    }
  }
  for (const json::value& problem : array_field(responses.cluster, "problems"))
    add_status_problem(problems, printable(problem.as_string()));
  return nodes;
}

// The partitions that lack a working replica on some member.
std::size_t count_under_replicated(const json::value& cluster) {
  const json::array& members = array_field(cluster, "members");
  std::map<std::string, std::size_t> copies;
  for (const json::value& member : members) {
    for (const auto& replica : member.at("replicas").as_object()) {
      const json::value& state = value_field(replica.value(), "state");
      if (std::string_view(replica.key()).contains('/')) copies[replica.key()] += state == "primary" || state == "backup" ? 1U : 0U;
    }
  }
  return static_cast<std::size_t>(std::ranges::count_if(copies, [&](const auto& group) { return group.second < members.size(); }));
}

// Null if the topics are unknown.
json::value partitions_status(const StatusResponses& responses, json::array& problems) {
  if (!responses.topics) add_status_problem(problems, "cannot list the topics: " + printable(responses.topics.error().message()));
  if (!responses.topics || responses.topics->is_null()) return nullptr;
  std::size_t total = 0;
  std::size_t offline = 0;
  for (const json::value& topic : array_field(*responses.topics, "topics")) {
    for (const json::value& partition : array_field(topic, "partitions")) {
      const auto add = [&](std::string_view what, const std::string& why) {
        const std::string name = text_field(topic, "name");
        add_status_problem(problems, fmt::format("partition {}/{} {}: {}", name, text_field(partition, "partition"), what, why),
                           fmt::format("Run `sluice topic describe {}`.", name));
      };
      total += 1;
      if (value_field(partition, "refused").is_string()) {
        offline += 1;
        add("is offline", text_field(partition, "refused"));
      }
      if (const json::array& damage = array_field(value_field(partition, "scrub"), "damage"); !damage.empty())
        add("is corrupt", text_field(damage.front(), "message"));
      if (const json::value& compaction = value_field(partition, "compaction"); value_field(compaction, "error").is_string())
        add("cannot be compacted", text_field(compaction, "error"));
    }
  }
  return json::object{{"total", total}, {"offline", offline}, {"under_replicated", count_under_replicated(responses.cluster)}};
}

json::object connectors_status(const json::array& rows) {
  std::map<pipeline::Health, std::size_t> counts;
  json::array failing;
  json::array warnings;
  json::array retrying;
  for (const json::value& row : rows) {
    const pipeline::HealthReport report = reported_health(row);
    counts[report.health] += 1;
    const bool retries = report.health == pipeline::Health::kWaiting && !report.code.empty();
    if (!needs_attention(report.health) && !retries) continue;
    (retries                                       ? retrying
     : report.health == pipeline::Health::kFailing ? failing
                                                   : warnings)
        .push_back(json::object{{"key", value_field(row, "key")},
                                {"node", value_field(row, "node")},
                                {"health", to_string(report.health)},
                                {"code", report.code},
                                {"text", report.text},
                                {"hint", report.hint}});
  }
  failing.insert(failing.end(), warnings.begin(), warnings.end());
  json::object out;
  out["total"] = rows.size();
  for (const pipeline::Health health : pipeline::kHealths) out[to_string(health)] = counts[health];
  out["need_attention"] = std::move(failing);
  out["retrying"] = std::move(retrying);
  return out;
}

}  // namespace

json::value status_report(const StatusResponses& responses) {
  json::array problems;
  json::array nodes = nodes_status(responses, problems);
  json::value partitions = partitions_status(responses, problems);
  json::object connectors = connectors_status(array_field(responses.connectors, "connectors"));
  // The cluster repeats some conditions of connectors as problems.
  const auto is_repeated = [&](const json::value& problem) {
    return std::ranges::any_of(connectors.at("need_attention").as_array(), [&](const json::value& connector) {
      return text_field(problem, "text") == text_field(connector, "text") + ". " + text_field(connector, "hint");
    });
  };
  problems.erase(std::ranges::remove_if(problems, is_repeated).begin(), problems.end());
  json::object out;
  out["ok"] = problems.empty() && connectors.at("need_attention").as_array().empty();
  out["backend"] = value_field(responses.cluster, "backend") == "kafka" ? "kafka" : "native";
  out["cluster"] = value_field(responses.cluster, "name");
  out["node"] = value_field(responses.cluster, "node");
  out["nodes"] = std::move(nodes);
  out["partitions"] = std::move(partitions);
  out["connectors"] = std::move(connectors);
  json::array& letters = out["dead_letters"].emplace_array();
  for (const json::value& row : array_field(responses.connectors, "connectors")) {
    if (const auto waiting = number_or_zero(row, "waiting_dead_letters"); waiting > 0)
      letters.push_back(json::object{{"key", value_field(row, "key")}, {"waiting", waiting}});
  }
  out["removed_jobs"] = array_field(responses.removed_jobs, "jobs");
  out["problems"] = std::move(problems);
  return out;
}

}  // namespace sluice::app
