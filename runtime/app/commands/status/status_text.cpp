// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <span>
#include <vector>

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/retire.hpp"
#include "runtime/app/commands/status/status_report.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/pipeline/health/health.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kStatusEntriesMax = 4;  // of problems, and of connectors' causes
constexpr std::size_t kStatusKeysMax = 3;     // of connectors that share a cause
constexpr std::size_t kStatusNodesMax = 7;
constexpr std::size_t kStatusTextColumns = 240;

std::string status_headline(const json::value& report) {
  const char* const result = value_field(report, "ok") == true ? "ok" : "needs attention";
  if (value_field(report, "cluster").is_null()) return fmt::format("standalone daemon: {}\n", result);
  return fmt::format("{} {}: {} (as seen by {})\n", value_field(report, "backend") == "kafka" ? "workers of" : "cluster",
                     text_field(report, "cluster"), result, text_field(report, "node"));
}

std::string status_nodes_text(const json::value& report) {
  const json::array& nodes = array_field(report, "nodes");
  const bool has_disks = value_field(report, "backend") != "kafka";
  std::vector<std::string> headings{"NODE", "STATE", "VERSION"};
  if (has_disks) headings.insert(headings.end(), {"DISK", "FREE", "LOW BELOW", "FULL BELOW"});
  Table table(std::move(headings));
  for (const json::value& node : std::span(nodes.data(), std::min(nodes.size(), kStatusNodesMax))) {
    const json::value& disk = value_field(node, "disk");
    const auto size = [&](const char* name) { return value_field(disk, name).is_null() ? "-" : format_bytes(number_or_zero(disk, name)); };
    std::vector<std::string> cells{value_field(node, "name").is_null() ? "local" : text_field(node, "name"), text_field(node, "state"),
                                   text_field(node, "version")};
    if (has_disks) cells.insert(cells.end(), {text_field(disk, "state"), size("free_bytes"), size("low_bytes"), size("full_bytes")});
    table.add(std::move(cells));
  }
  if (nodes.size() <= kStatusNodesMax) return table.text();
  return table.text() + fmt::format("and {} more; `sluice cluster status` lists all\n", nodes.size() - kStatusNodesMax);
}

// Such as "12 (2 offline)". Omits the counts that are zero.
std::string status_counts_text(const json::value& counts, const std::vector<std::string_view>& names) {
  if (counts.is_null()) return "unknown";
  std::string parts;
  for (const std::string_view name : names) {
    const std::uint64_t count = number_or_zero(counts, name);
    if (count > 0)
      parts += fmt::format("{}{} {}", parts.empty() ? "" : ", ", count, name == "under_replicated" ? "under-replicated" : name);
  }
  return text_field(counts, "total") + (parts.empty() ? "" : " (" + parts + ")");
}

std::string status_dead_letters_text(const json::array& connectors) {
  std::uint64_t total = 0;
  std::vector<std::string> keys;
  for (const json::value& connector : connectors) {
    total += number_or_zero(connector, "waiting");
    if (keys.size() < kStatusKeysMax) keys.push_back(text_field(connector, "key"));
  }
  const std::string more = keys.size() < connectors.size() ? fmt::format(" and {} more", connectors.size() - keys.size()) : "";
  return fmt::format("{} waiting in {}{}; see `sluice dlq list {}`", total, fmt::join(keys, ", "), more, keys.front());
}

std::string status_listener_text(const json::value& listener) {
  std::string out = text_field(listener, "address") + (value_field(listener, "tls") == true ? ", TLS" : ", plaintext");
  if (value_field(listener, "sasl") == true) out += ", SASL";
  if (value_field(listener, "anonymous_role").is_string()) out += ", anonymous as " + text_field(listener, "anonymous_role");
  return out;
}

// Nodes with the same listener share a line, which names them unless it is true of every node that responded.
void add_status_listeners(const json::array& nodes, std::vector<std::pair<std::string, std::string>>& fields) {
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> nodes_of;
  std::size_t responded = 0;
  for (const json::value& node : nodes) {
    responded += value_field(node, "kafka_listeners").is_array() ? 1U : 0U;
    for (const json::value& listener : array_field(node, "kafka_listeners")) {
      const std::string name = text_field(listener, "name");
      nodes_of[{name == "default" ? "kafka" : "kafka " + name, status_listener_text(listener)}].push_back(text_field(node, "name"));
    }
  }
  for (const auto& [field, names] : nodes_of)
    fields.emplace_back(field.first,
                        names.size() == responded ? field.second : fmt::format("{} (on {})", field.second, fmt::join(names, ", ")));
}

std::string status_entry_text(const std::string& label, const std::string& text, const std::string& hint) {
  return fmt::format("\n{}: {}\n", label, text) + (hint.empty() ? "" : "  " + hint + "\n");
}

std::string status_problems_text(const json::array& problems) {
  std::string out;
  for (const json::value& problem : std::span(problems.data(), std::min(problems.size(), kStatusEntriesMax))) {
    const std::string label = value_field(problem, "node").is_null() ? "problem" : "problem on " + text_field(problem, "node");
    out += status_entry_text(label, shorten(text_field(problem, "text"), kStatusTextColumns), text_field(problem, "hint"));
  }
  if (problems.size() <= kStatusEntriesMax) return out;
  return out + fmt::format("\nand {} more; `sluice status --json` lists all problems\n", problems.size() - kStatusEntriesMax);
}

// Jobs with objects at a server come first, because a slot can fill that server's disk.
std::string status_removed_jobs_text(const json::array& removed) {
  std::vector<json::value> jobs;
  const auto is_local = [](const json::value& job) { return array_field(job, "server_objects").empty(); };
  std::ranges::remove_copy_if(removed, std::back_inserter(jobs), is_local);
  std::ranges::copy_if(removed, std::back_inserter(jobs), is_local);
  std::string out;
  for (const json::value& job : std::span(jobs.data(), std::min(jobs.size(), kStatusEntriesMax))) {
    const std::string name = text_field(job, "name");
    out += status_entry_text("left by the removed job " + name, removed_job_summary(job), fmt::format("Run `sluice retire {}`.", name));
  }
  if (jobs.size() <= kStatusEntriesMax) return out;
  return out + fmt::format("\nand {} more; `sluice status --json` lists all removed jobs\n", jobs.size() - kStatusEntriesMax);
}

// Connectors with the same cause share an entry.
std::string status_connectors_text(const json::array& connectors) {
  struct Cause {
    const json::value* first;
    std::vector<std::string> keys{};
  };
  std::vector<Cause> causes;
  std::size_t omitted = 0;
  for (const json::value& connector : connectors) {
    auto cause = std::ranges::find_if(causes, [&](const Cause& other) {
      const auto same = [&](const char* name) { return value_field(*other.first, name) == value_field(connector, name); };
      return same("health") && same("text") && same("hint");
    });
    if (cause == causes.end() && causes.size() == kStatusEntriesMax) {
      omitted += 1;
      continue;
    }
    if (cause == causes.end()) cause = causes.insert(cause, {.first = &connector});
    cause->keys.push_back(text_field(connector, "key"));
  }
  std::string out;
  for (const auto& [first, keys] : causes) {
    const std::size_t named = std::min(keys.size(), kStatusKeysMax);
    std::string label = fmt::format("{}", fmt::join(std::span(keys.data(), named), ", "));
    if (named < keys.size()) label += fmt::format(" and {} more", keys.size() - named);
    const std::string code = text_field(*first, "code");
    const std::string hint = text_field(*first, "hint");
    out += status_entry_text(fmt::format("{} ({})", label, text_field(*first, "health")),
                             shorten(text_field(*first, "text"), kStatusTextColumns) + (code.empty() ? "" : " [" + code + "]"),
                             hint.empty() ? fmt::format("Run `sluice why {}`.", keys.front()) : hint);
  }
  return omitted == 0 ? out : out + fmt::format("\nand {} more; `sluice connector list` shows all connectors\n", omitted);
}

}  // namespace

std::string status_text(const json::value& report) {
  const json::value& connectors = value_field(report, "connectors");
  std::vector<std::string_view> healths(pipeline::kHealths.size());
  std::ranges::transform(pipeline::kHealths, healths.begin(), [](pipeline::Health health) { return to_string(health); });
  std::vector<std::pair<std::string, std::string>> fields{
      {"partitions", status_counts_text(value_field(report, "partitions"), {"offline", "under_replicated"})},
      {"connectors", status_counts_text(connectors, healths)}};
  if (const json::array& letters = array_field(report, "dead_letters"); !letters.empty())
    fields.emplace_back("dead letters", status_dead_letters_text(letters));
  add_status_listeners(array_field(report, "nodes"), fields);
  json::array listed = array_field(connectors, "need_attention");
  std::ranges::copy(array_field(connectors, "retrying"), std::back_inserter(listed));
  return status_headline(report) + "\n" + status_nodes_text(report) + "\n" + describe(fields) +
         status_problems_text(array_field(report, "problems")) + status_connectors_text(listed) +
         status_removed_jobs_text(array_field(report, "removed_jobs"));
}

}  // namespace sluice::app
