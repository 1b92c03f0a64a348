// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "runtime/app/commands/online/connector_health.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/online.hpp"
#include "runtime/app/commands/online/online_tables.hpp"
#include "runtime/app/commands/online/text_input.hpp"
#include "runtime/app/commands/online/waiting_dead_letters.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::size_t kErrorColumns = 80;
constexpr std::size_t kStateColumns = 60;
constexpr std::chrono::hours kAuditTimeout{24};  // it reads the whole log; who has waited enough can interrupt it

std::string problem_line(const json::value& problem) {
  if (!problem.is_object()) return "-";
  std::string out = fmt::format("{} ({}, {}", text_field(problem, "text"), text_field(problem, "class"), text_field(problem, "scope"));
  if (!value_field(problem, "http_status").is_null()) out += ", status " + text_field(problem, "http_status");
  return out + ")";
}

void add_cluster_fields(const json::value& status, std::vector<std::pair<std::string, std::string>>& fields) {
  for (const char* name : {"node", "unavailable"}) {
    if (value_field(status, name).is_string()) fields.emplace_back(name, text_field(status, name));
  }
}

// The current problem of a row of `connector list`, or else its last error.
std::string list_problem(const json::value& row) {
  if (std::string problem = current_problem(row); !problem.empty()) return problem;
  const json::value& error = value_field(row, "last_error");
  return error.is_object() ? "(past) " + text_field(error, "text") : "-";
}

std::string health_name(const json::value& status) {
  return std::string(to_string(reported_health(status).health));
}

// Prints the problems that persist while a connector runs. Returns whether there are any.
bool print_conditions(const Console& console, const json::value& status) {
  const bool rejected = value_field(status, "config_rejected").is_string();
  if (rejected)
    console.print(
        "\nwarning: the last edit was rejected, so the previous configuration still runs: " + text_field(status, "config_rejected") + "\n");
  for (const json::value& condition : array_field(status, "conditions")) {
    console.print(fmt::format("\n{}: {} [{}], since {}\n", text_field(condition, "severity"), text_field(condition, "text"),
                              text_field(condition, "code"), text_field(condition, "since")));
    if (const std::string hint = text_field(condition, "hint"); !hint.empty()) console.print("  " + hint + "\n");
  }
  return rejected || !array_field(status, "conditions").empty();
}

// Whether the connector has delivered records since its last error, and no partition still waits because of an error.
bool last_error_is_past(const json::value& why) {
  if (value_field(why, "state") != "running") return false;
  for (const json::value& row : array_field(why, "waiting")) {
    if (value_field(row, "problem").is_object()) return false;
  }
  const auto failed_at = parse_rfc3339(text_field(value_field(why, "last_error"), "at"));
  const auto succeeded_at = parse_rfc3339(text_field(why, "last_success_at"));
  return failed_at && succeeded_at && *failed_at < *succeeded_at;
}

std::string why_headline(const json::value& why) {
  // A rejected definition has no type.
  const std::string type = value_field(why, "type").is_string() ? " (" + text_field(why, "type") + ")" : "";
  const std::string state = text_field(why, "state");
  return fmt::format("{}{} {} for {}, since {}\n", text_field(why, "key"), type,
                     type.empty() && state == "error" ? "has been rejected" : "is " + state, span_field(why, "state_seconds"),
                     text_field(why, "since"));
}

void print_why(const Console& console, const json::value& why) {
  console.print(why_headline(why));
  std::vector<std::pair<std::string, std::string>> fields{{"health", health_name(why)}};
  add_cluster_fields(why, fields);
  const json::value& problem = value_field(why, "last_error");
  fields.emplace_back("last error", (last_error_is_past(why) ? "(past) " : "") + problem_line(problem));
  if (problem.is_object()) fields.emplace_back("at", text_field(problem, "at"));
  if (number_or_zero(why, "connect_attempts") > 0) fields.emplace_back("connect attempts", text_field(why, "connect_attempts"));
  if (number_or_zero(why, "retries") > 0) fields.emplace_back("retries", text_field(why, "retries"));
  if (!value_field(why, "next_retry_at").is_null()) fields.emplace_back("next retry", text_field(why, "next_retry_at"));
  fields.emplace_back("last success", text_field(why, "last_success_at"));
  const std::uint64_t letters = number_or_zero(why, "waiting_dead_letters");
  if (letters > 0)
    fields.emplace_back("dead letters", fmt::format("{} waiting; see `sluice dlq list {}`", letters, text_field(why, "key")));
  console.print(describe(fields));
  Table table({"TOPIC", "PARTITION", "HEAD", "BEHIND", "WAITING", "ATTEMPTS", "NEXT RETRY", "ERROR"});
  for (const json::value& row : array_field(why, "waiting")) {
    table.add({text_field(row, "topic"), text_field(row, "partition"), text_field(row, "head_offset"), text_field(row, "lag_records"),
               span_field(row, "waiting_seconds"), text_field(row, "attempts"), text_field(row, "next_retry_at"),
               problem_line(value_field(row, "problem"))});
  }
  if (!table.empty()) console.print("\n" + table.text());
  const bool has_busy_tables = print_tables(console, why);
  if (!print_conditions(console, why) && !has_busy_tables && table.empty() && letters == 0 && text_field(why, "state") == "running")
    console.print("no records are waiting\n");
  const std::string hint = text_field(why, "hint");
  if (!hint.empty() && hint != "-") console.print("\nwhat to do: " + hint + "\n");
}

void print_partitions(const Console& console, const json::value& status) {
  Table table(
      {"TOPIC", "PARTITION", "COMMITTED", "END", "IN", "DELIVERED", "FILTERED", "SKIPPED", "DEAD", "EXPIRED", "GAP", "PENDING", "LAG"});
  for (const json::value& row : array_field(status, "partitions")) {
    const json::value& sums = value_field(row, "accounting");
    table.add({text_field(row, "topic"), text_field(row, "partition"), text_field(row, "committed_next"), text_field(row, "high_watermark"),
               text_field(row, "in"), text_field(sums, "delivered"), text_field(sums, "filtered"), text_field(sums, "skipped"),
               text_field(sums, "dead_lettered"), text_field(sums, "expired"), text_field(sums, "gap"), text_field(row, "pending"),
               span_field(row, "lag_seconds")});
  }
  if (!table.empty()) console.print("\n" + table.text());
}

void print_splits(const Console& console, const json::value& source) {
  Table table({"SPLIT", "WORKER", "IN", "APPENDED", "SKIPPED", "DEAD"});
  for (const json::value& row : array_field(source, "splits")) {
    table.add({text_field(row, "name"), value_field(row, "worker").is_null() ? "has ended" : text_field(row, "worker"),
               text_field(row, "in"), text_field(row, "appended"), text_field(row, "skipped"), text_field(row, "dead_lettered")});
  }
  if (!table.empty()) console.print("\n" + table.text());
}

void print_status(const Console& console, const json::value& status) {
  std::vector<std::pair<std::string, std::string>> fields{
      {"connector", text_field(status, "key")},
      {"type", text_field(status, "type")},
      {"plugin", text_field(status, "plugin") + " " + text_field(status, "plugin_version")},
      {"state", text_field(status, "state") + " since " + text_field(status, "since")},
      {"health", health_name(status)},
      {"last error", problem_line(value_field(status, "last_error"))},
      {"last success", text_field(status, "last_success_at")},
      {"retries", text_field(status, "retries")},
      {"restarts", text_field(status, "restarts")},
      {"possible duplicates", text_field(status, "possible_duplicates")},
      {"queue", text_field(status, "queue_records") + " records, " + format_bytes(number_or_zero(status, "queue_bytes"))},
  };
  add_cluster_fields(status, fields);
  const json::value& source = value_field(status, "source");
  if (source.is_object()) {
    for (const char* name : {"in", "appended", "filtered", "skipped", "dead_lettered", "state_sequence"})
      fields.emplace_back(name, text_field(source, name));
  }
  for (const auto& metric :
       value_field(status, "plugin_metrics").is_object() ? value_field(status, "plugin_metrics").get_object() : json::object()) {
    fields.emplace_back("plugin: " + std::string(metric.key()), text_field(value_field(status, "plugin_metrics"), metric.key()));
  }
  console.print(describe(fields));
  print_partitions(console, status);
  if (source.is_object()) print_splits(console, source);
  print_tables(console, status);
  print_equal_tables(console, status);
  print_conditions(console, status);
  // An error that is over needs nothing done.
  const json::value& error = value_field(status, "last_error");
  const std::string hint = error.is_object() && text_field(status, "state") != "running" ? text_field(error, "hint") : "";
  if (!hint.empty()) console.print("\nwhat to do: " + hint + "\n");
}

Result<ExitCode> show(const Console& console, const ServerOptions& server, const std::string& target,
                      void (*print)(const Console&, const json::value&)) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.get(target));
  if (console.json()) {
    console.print_json(answer);
  } else {
    print(console, answer);
  }
  return ExitCode::kOk;
}

void print_list(const Console& console, const json::value& answer) {
  const bool clustered =
      std::ranges::any_of(array_field(answer, "connectors"), [](const json::value& row) { return value_field(row, "node").is_string(); });
  std::vector<std::string> headings{"CONNECTOR", "TYPE", "PLUGIN", "STATE",   "IN",     "OUT",
                                    "DEAD",      "LAG",  "BEHIND", "RETRIES", "HEALTH", "LAST ERROR"};
  if (clustered) headings.insert(headings.begin() + 1, "NODE");
  Table table(std::move(headings));
  for (const json::value& row : array_field(answer, "connectors")) {
    // No node reports the counters of an unavailable connector. Those of a sink can be read from the log.
    const bool is_known = !value_field(row, "unavailable").is_string() || value_field(row, "lag_known") == true;
    const auto count = [&](const char* name) { return is_known ? text_field(row, name) : "?"; };
    std::vector<std::string> cells{text_field(row, "key"),
                                   text_field(row, "type"),
                                   text_field(row, "plugin"),
                                   text_field(row, "state"),
                                   count("in"),
                                   count("out"),
                                   count("dead_lettered"),
                                   count("lag_records"),
                                   is_known ? span_field(row, "lag_seconds") : "?",
                                   text_field(row, "retries"),
                                   health_name(row),
                                   shorten(list_problem(row), kErrorColumns)};
    if (clustered) cells.insert(cells.begin() + 1, text_field(row, "node"));
    table.add(std::move(cells));
  }
  console.print(table.empty() ? "no connectors\n" : table.text());
}

void print_state(const Console& console, const json::value& answer) {
  const json::value& state = value_field(answer, "state");
  Table splits({"SPLIT", "VERSION", "SEQUENCE", "RECORDS IN", "SIZE", "STATE"});
  for (const json::value& row : array_field(answer, "splits")) {
    const bool is_text = !value_field(row, "bytes").is_null();
    splits.add({text_field(row, "split"), text_field(row, "state_version"), text_field(row, "sequence"), text_field(row, "in"),
                format_bytes(number_or_zero(row, "size_bytes")),
                shorten(is_text ? text_field(row, "bytes") : "base64 " + text_field(row, "bytes_base64"), kStateColumns)});
  }
  if (!splits.empty()) return console.print(splits.text());
  if (!state.is_object()) {
    console.print(fmt::format("{} has not stored any state\n", text_field(answer, "connector")));
    return;
  }
  const bool is_text = !value_field(state, "bytes").is_null();
  console.print(describe({{"connector", text_field(answer, "connector")},
                          {"state version", text_field(state, "state_version")},
                          {"written by", text_field(state, "writer_version")},
                          {"sequence", text_field(state, "sequence")},
                          {"records in", text_field(state, "in")},
                          {"size", format_bytes(number_or_zero(state, "size_bytes"))},
                          {is_text ? "state" : "state (base64)", text_field(state, is_text ? "bytes" : "bytes_base64")}}));
}

void print_audit(const Console& console, const json::value& answer) {
  Table table({"TOPIC", "PARTITION", "START", "COMMITTED", "SUM", "RECORDS", "GAPS", "TRIMMED", "DEAD FOUND", "FINDING"});
  for (const json::value& row : array_field(answer, "partitions")) {
    const std::string finding = text_field(row, "finding");
    table.add({text_field(row, "topic"), text_field(row, "partition"), text_field(row, "start_offset"), text_field(row, "committed_next"),
               text_field(row, "committed_sum"), text_field(row, "log_records"), text_field(row, "log_gaps"),
               text_field(row, "log_trimmed"), text_field(row, "dead_letters_found"), finding.empty() ? "consistent" : finding});
  }
  console.print(table.empty() ? "nothing to audit: no partition has been assigned\n" : table.text());
}

}  // namespace

Result<ExitCode> connector_list(const Console& console, const ServerOptions& server) {
  return show(console, server, "/api/v1/connectors", print_list);
}

Result<ExitCode> connector_status(const Console& console, const ServerOptions& server, const std::string& key) {
  return show(console, server, connector_target(key), print_status);
}

Result<ExitCode> connector_why(const Console& console, const ServerOptions& server, const std::string& key) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(auto answer, remote.get(connector_target(key) + "/why"));
  add_waiting_dead_letters(remote, answer);
  if (console.json()) {
    console.print_json(answer);
  } else {
    print_why(console, answer);
  }
  return ExitCode::kOk;
}

Result<ExitCode> state_show(const Console& console, const ServerOptions& server, const std::string& key) {
  return show(console, server, connector_target(key) + "/state", print_state);
}

Result<ExitCode> state_import(const Console& console, const ServerOptions& server, const std::string& key, const std::string& file) {
  SLUICE_TRY(const std::string text, read_document(file));
  boost::system::error_code error;
  const json::value states = json::parse(text, error);
  if (error || !states.is_object())
    return fail(Errc::kInvalidArgument,
                fmt::format("{} is not a JSON object; expected the output of `sluice state show KEY --json`", file));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.post(connector_target(key) + "/state", states.get_object()));
  console.print_result(answer, fmt::format("{} resumes from the imported state\n", key));
  return ExitCode::kOk;
}

Result<ExitCode> connector_action(const Console& console, const ServerOptions& server, const std::string& key, const std::string& action) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.post(connector_target(key) + "/" + action, json::object()));
  console.print_result(answer, fmt::format("{}: {} requested, state now: {}\n", key, action, text_field(answer, "state")));
  return ExitCode::kOk;
}

Result<json::value> seek_body(const ConnectorSeek& seek) {
  json::object body;
  if (seek.offset == "earliest" || seek.offset == "latest") {
    body["to"] = seek.offset;
  } else if (!seek.offset.empty()) {
    std::uint64_t offset = 0;
    const auto [end, error] = std::from_chars(seek.offset.data(), seek.offset.data() + seek.offset.size(), offset);
    if (error != std::errc{} || end != seek.offset.data() + seek.offset.size())
      return fail(Errc::kInvalidArgument, fmt::format("--offset must be a number, earliest or latest, not '{}'", seek.offset));
    body["offset"] = offset;
  }
  if (!seek.time.empty()) body["time"] = seek.time;
  if (!seek.topic.empty()) body["topic"] = seek.topic;
  if (seek.partition) body["partition"] = *seek.partition;
  return json::value(std::move(body));
}

Result<ExitCode> connector_seek(const Console& console, const ServerOptions& server, const ConnectorSeek& seek) {
  SLUICE_TRY(const json::value body, seek_body(seek));
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.post(connector_target(seek.connector) + "/seek", body));
  console.print_result(answer, fmt::format("{}: offsets reset, state now: {}\n", seek.connector, text_field(answer, "state")));
  return ExitCode::kOk;
}

Result<ExitCode> connector_audit(const Console& console, const ServerOptions& server, const std::string& key) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto answer, remote.get(connector_target(key) + "/audit", kAuditTimeout));
  if (console.json()) {
    console.print_json(answer);
  } else {
    print_audit(console, answer);
  }
  return text_field(answer, "consistent") == "true" ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
