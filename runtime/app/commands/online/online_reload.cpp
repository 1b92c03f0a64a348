// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/online_reload.hpp"

#include <set>
#include <sstream>

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/text.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::size_t kReloadLineBytesMax = 4096;

json::object dry_run_body(bool dry_run) {
  json::object body;
  body["dry_run"] = dry_run;
  return body;
}

// A message has one finding per line.
void print_reload_message(const Console& console, const json::value& message) {
  if (!message.is_string()) return;
  std::istringstream lines(std::string(message.get_string().begin(), message.get_string().end()));
  for (std::string line; std::getline(lines, line);) console.print(clean_text(line, kReloadLineBytesMax) + "\n");
}

// `report` is the result of one node.
void print_reload(const Console& console, const json::value& report) {
  Table table({"CONNECTOR", "ACTION"});
  for (const json::value& row : array_field(report, "connectors")) {
    std::string action = text_field(row, "action");
    if (action == "unchanged" && value_field(row, "error").is_string()) action += " (invalid edit ignored)";
    if (const json::value& plugin = value_field(row, "plugin"); plugin.is_object()) {
      const std::string previous = text_field(plugin, "previous_version");
      const std::string version = text_field(plugin, "version");
      action += fmt::format(" (plugin {} -> {}{})", previous, version, previous == version ? ", other code" : "");
    }
    table.add({text_field(row, "key"), action});
  }
  console.print(table.empty() ? "No connectors are defined.\n" : table.text());
  std::set<std::string> printed;  // all connectors of a job have its error
  for (const json::value& row : array_field(report, "connectors")) {
    const json::value& error = value_field(row, "error");
    if (printed.insert(json::serialize(error)).second) print_reload_message(console, error);
  }
  for (const json::value& warning : array_field(report, "warnings")) print_reload_message(console, warning);
}

void print_node_reloads(const Console& console, const json::array& nodes) {
  for (const json::value& node : nodes) {
    if (&node != nodes.begin()) console.print("\n");
    if (value_field(node, "status") == "reloaded") {
      console.print(fmt::format("{}:\n", text_field(node, "node")));
      print_reload(console, node);
    } else {
      console.print(fmt::format("{}: {}: {}\n", text_field(node, "node"), text_field(node, "status"), text_field(node, "error")));
    }
  }
}

ExitCode reload_exit_code(const json::array& reports) {
  ExitCode code = ExitCode::kOk;
  for (const json::value& report : reports) {
    if (value_field(report, "status") == "failed") return ExitCode::kFailure;
    for (const json::value& row : array_field(report, "connectors")) {
      if (text_field(row, "action") == "failed") return ExitCode::kFailure;
      if (value_field(row, "error").is_string()) code = ExitCode::kConfigInvalid;
    }
  }
  return code;
}

}  // namespace

Result<ExitCode> reload_connectors(const Console& console, const ServerOptions& server, bool dry_run, bool local) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  json::object body = dry_run_body(dry_run);
  if (local) body["local"] = true;
  SLUICE_TRY(const auto response, remote.post("/api/v1/reload", body));
  const json::array& nodes = array_field(response, "nodes");
  if (console.json()) {
    console.print_json(response);
  } else {
    if (nodes.empty()) print_reload(console, response);
    print_node_reloads(console, nodes);
    if (dry_run) console.print("Dry run: nothing was changed.\n");
  }
  return nodes.empty() ? reload_exit_code(json::array(1, response)) : reload_exit_code(nodes);
}

Result<ExitCode> connector_move(const Console& console, const ServerOptions& server, const std::string& key, const std::string& node) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  json::object body;
  body["node"] = node;
  const auto moved = remote.post(connector_target(key) + "/move", body);
  if (!moved && moved.error().to_string().contains("http.no_such_route"))
    return fail(Errc::kInvalidArgument, "the daemon cannot move connectors: it is a standalone node, or runs release 0.1");
  if (!moved) return fail(moved.error());
  const std::string from = text_field(*moved, "previous_node");
  const std::string to = text_field(*moved, "node");
  console.print_result(*moved,
                       fmt::format("{} {} {}, state now: {}\n", text_field(*moved, "key"),
                                   from == to ? "is already on" : fmt::format("moved from {} to", from), to, text_field(*moved, "state")));
  return ExitCode::kOk;
}

Result<ExitCode> connector_purge(const Console& console, const ServerOptions& server, const std::string& key, bool confirmed) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto response, remote.post(connector_target(key) + "/purge", dry_run_body(!confirmed)));
  if (console.json()) {
    console.print_json(response);
    return ExitCode::kOk;
  }
  Table table({"TOPIC", "PARTITION", "COMMITTED OFFSET", "SOURCE STATES"});
  for (const json::value& row : array_field(response, "partitions")) {
    table.add(
        {text_field(row, "topic"), text_field(row, "partition"), text_field(row, "committed_next"), text_field(row, "source_states")});
  }
  if (!table.empty()) console.print(table.text());
  console.print(confirmed ? fmt::format("Deleted the offsets and source states of {}.\n", text_field(response, "connector"))
                          : "Nothing was deleted. Add --yes to delete these offsets and source states.\n");
  const std::string secret_state = text_field(response, "secret_state");
  if (secret_state == "kept") console.print("Its secret state is kept, because the connector is still defined.\n");
  if (secret_state == "deleted") {
    console.print(confirmed ? "Deleted its secret state.\n" : "That also deletes its secret state, such as a refresh token.\n");
  }
  return ExitCode::kOk;
}

}  // namespace sluice::app
