// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/online_tables.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

std::string snapshot_progress(const json::value& table) {
  const std::uint64_t done = number_or_zero(table, "rows_done");
  const std::uint64_t total = number_or_zero(table, "rows_total");
  if (value_field(table, "state") != "snapshot") return "-";
  // The total is an estimate and may be too low.
  if (total <= done) return fmt::format("{} rows", done);
  return fmt::format("{} of about {} rows ({}%)", done, total,
                     static_cast<int>(100 * static_cast<double>(done) / static_cast<double>(total)));
}

bool has_condition_with_text(const json::value& status, const json::value& text) {
  return std::ranges::any_of(array_field(status, "conditions"),
                             [&](const json::value& condition) { return value_field(condition, "text") == text; });
}

}  // namespace

Result<ExitCode> connector_snapshot(const Console& console, const ServerOptions& server, const std::string& key,
                                    const std::vector<std::string>& tables) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  json::array requested;
  for (const std::string& table : tables) {
    SLUICE_TRY(const auto answer, remote.post(connector_target(key) + "/actions/snapshot", json::object{{"table", table}}));
    // A connector may expand a pattern, and then lists the matches.
    const json::array names = value_field(answer, "tables").is_array() ? array_field(answer, "tables") : json::array{table};
    for (const json::value& name : names) {
      requested.push_back(name);
      if (!console.json())
        console.print(fmt::format("{}: snapshot of {} requested\n", key, text_field(json::object{{"name", name}}, "name")));
    }
  }
  console.print_result(json::object{{"connector", key}, {"tables", std::move(requested)}},
                       fmt::format("`sluice connector status {}` shows the progress\n", key));
  return ExitCode::kOk;
}

Result<ExitCode> connector_tables(const Console& console, const ServerOptions& server, const std::string& key) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto status, remote.get(connector_target(key)));
  Table listed({"TABLE", "STATE", "PROGRESS", "LAST FOUND EQUAL"});
  for (const json::value& table : array_field(status, "tables")) {
    listed.add({text_field(table, "name"), text_field(table, "state"), snapshot_progress(table),
                value_field(table, "equal_at").is_string() ? text_field(table, "equal_at") : "-"});
  }
  console.print_result(json::object{{"connector", key}, {"tables", array_field(status, "tables")}},
                       listed.empty() ? fmt::format("{} reports no tables\n", key) : listed.text());
  return ExitCode::kOk;
}

void print_equal_tables(const Console& console, const json::value& status) {
  std::vector<std::string> times;
  for (const json::value& table : array_field(status, "tables")) {
    if (value_field(table, "equal_at").is_string()) times.push_back(text_field(table, "equal_at"));
  }
  if (times.empty()) return;
  console.print(fmt::format("{} of {} tables found equal to their source since {}\n", times.size(), array_field(status, "tables").size(),
                            std::ranges::min(times)));
}

bool print_tables(const Console& console, const json::value& status) {
  Table listed({"TABLE", "STATE", "PROGRESS"});
  std::string causes;
  std::size_t streaming = 0;
  for (const json::value& table : array_field(status, "tables")) {
    if (value_field(table, "state") == "streaming") {
      ++streaming;
      continue;
    }
    listed.add({text_field(table, "name"), text_field(table, "state"), snapshot_progress(table)});
    if (text_field(table, "text").empty() || has_condition_with_text(status, value_field(table, "text"))) continue;
    causes += fmt::format("\n{}: {}\n", text_field(table, "name"), text_field(table, "text"));
    if (const std::string hint = text_field(table, "hint"); !hint.empty()) causes += "  " + hint + "\n";
  }
  if (!listed.empty()) console.print("\n" + listed.text() + causes);
  if (streaming > 0) console.print(fmt::format("\n{} of {} tables streaming\n", streaming, array_field(status, "tables").size()));
  return !listed.empty();
}

}  // namespace sluice::app
