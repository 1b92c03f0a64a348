// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/online_reload.hpp"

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

void print_reload(const Console& console, const json::value& response, bool dry_run) {
  Table table({"CONNECTOR", "ACTION"});
  for (const json::value& row : array_field(response, "connectors")) {
    std::string action = text_field(row, "action");
    if (action == "unchanged" && value_field(row, "error").is_string()) action += " (invalid edit ignored)";
    table.add({text_field(row, "key"), action});
  }
  console.print(table.empty() ? "No connectors are defined.\n" : table.text());
  for (const json::value& row : array_field(response, "connectors")) print_reload_message(console, value_field(row, "error"));
  for (const json::value& warning : array_field(response, "warnings")) print_reload_message(console, warning);
  if (dry_run) console.print("Dry run: nothing was changed.\n");
}

}  // namespace

Result<ExitCode> reload_connectors(const Console& console, const ServerOptions& server, bool dry_run) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto response, remote.post("/api/v1/reload", dry_run_body(dry_run)));
  if (console.json()) {
    console.print_json(response);
  } else {
    print_reload(console, response, dry_run);
  }
  ExitCode code = ExitCode::kOk;
  for (const json::value& row : array_field(response, "connectors")) {
    if (text_field(row, "action") == "failed") return ExitCode::kFailure;
    if (value_field(row, "error").is_string()) code = ExitCode::kConfigInvalid;
  }
  return code;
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
  return ExitCode::kOk;
}

}  // namespace sluice::app
