// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <atomic>
#include <chrono>
#include <iterator>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/commands/offline/doctor_findings.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/ends/end_reader.hpp"
#include "runtime/app/ends/stored_use.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/config/cluster_rules.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/pipeline/health/certificate_expiry.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/plugin/trial.hpp"

namespace sluice::app {

namespace {

// Longer than the usual time-out of a connection, so that the connector itself says what does not answer.
constexpr std::chrono::milliseconds kOpenDeadline{15'000};
// For a connector that reports progress at that deadline, as a tap with a slow discovery does.
constexpr std::chrono::milliseconds kSlowOpenDeadline{600'000};
// They mostly wait.
constexpr std::size_t kOpensAtOnceMax = 16;

// A failed connectivity check is only a notice in the daemon, where the first write decides.
Verdict verdict_of_condition(std::string_view code, std::string_view severity) {
  if (severity == "error" || code == "http.probe_failed") return Verdict::kFailed;
  return severity == "warning" ? Verdict::kWarning : Verdict::kOk;
}

Findings tried(const config::ConnectorConfig& connector, plugin::PluginCatalog& plugins) {
  const std::string name = "connector " + connector.key;
  Findings out;
  for (const auto& invalid : check_connector(connector, plugins)) out.push_back({name, Verdict::kFailed, config::to_string(invalid)});
  if (!out.empty()) return out;
  plugin::TrialRequest request = trial_request(connector);
  request.deadline = kOpenDeadline;
  request.key = connector.key;
  auto report = plugins.trial(request);
  if (report && std::ranges::count(report->conditions, "tap.discovery_pending", &plugin::Condition::code) > 0) {
    request.deadline = kSlowOpenDeadline;
    report = plugins.trial(request);
  }
  if (!report) return {{name, Verdict::kFailed, report.error().to_string(), std::string(report.error().explanation())}};
  if (report->failure && report->failure->code == "secret_state.unavailable")
    out.push_back({name, Verdict::kOk, "the settings are valid; the login was not tried, because that could spend its refresh token"});
  else if (const auto& failure = report->failure)
    out.push_back({name, Verdict::kFailed, fmt::format("{} [{}]", failure->text, failure->code), failure->hint});
  for (const pipeline::CertificateLife& life : pipeline::read_certificate_lives(connector)) {
    if (auto expiry = pipeline::expiry_condition(life, system_clock().wall())) report->conditions.push_back(*std::move(expiry));
  }
  for (const plugin::Condition& condition : report->conditions) {
    out.push_back({name, verdict_of_condition(condition.code, plugin::to_string(condition.severity)),
                   fmt::format("{} [{}]", condition.text, condition.code), condition.hint});
  }
  if (out.empty()) out.push_back({name, Verdict::kOk, "opened successfully"});
  return out;
}

void add_live_findings(Findings& out, const boost::json::value& why) {
  const std::string name = "connector " + text_field(why, "key");
  const std::string state = text_field(why, "state");
  Finding finding{name, Verdict::kOk, "the running daemon reports: " + state};
  if (state != "running" && state != "paused" && state != "disabled") {
    const boost::json::value& error = value_field(why, "last_error");
    finding.verdict = error.is_object() || state == "stalled" ? Verdict::kFailed : Verdict::kWarning;
    finding.detail += " since " + text_field(why, "since");
    if (error.is_object()) finding.detail += fmt::format(": {} [{}]", text_field(error, "text"), text_field(error, "code"));
    finding.hint = text_field(why, "hint");
  }
  out.push_back(std::move(finding));
  for (const boost::json::value& condition : array_field(why, "conditions")) {
    out.push_back({name, verdict_of_condition(text_field(condition, "code"), text_field(condition, "severity")),
                   fmt::format("{} [{}]", text_field(condition, "text"), text_field(condition, "code")), text_field(condition, "hint")});
  }
}

// Opening a running connector a second time could disturb it, so the daemon is asked instead.
Result<void> ask_daemon(Findings& out, const config::DaemonConfig& daemon) {
  SLUICE_TRY(const Remote remote, Remote::find({.server = {}, .config = daemon.file}));
  SLUICE_TRY(const auto list, remote.get("/api/v1/connectors"));
  for (const boost::json::value& row : array_field(list, "connectors")) {
    if (value_field(row, "unavailable").is_string()) {
      out.push_back({"connector " + text_field(row, "key"), Verdict::kFailed, text_field(row, "unavailable")});
      continue;
    }
    SLUICE_TRY(const auto why, remote.get(connector_target(text_field(row, "key")) + "/why"));
    add_live_findings(out, why);
  }
  return {};
}

}  // namespace

void check_connectors(Findings& out, const config::DaemonConfig& daemon, const std::shared_ptr<plugin::PluginCatalog>& plugins,
                      bool running) {
  EndReader ends;
  config::ConnectorSet set = config::load_connectors(daemon, config::process_environment(), ends.recording(schemas_of(plugins)));
  for (const auto& rejected : set.rejected) {
    out.push_back(
        {"connector " + rejected.key, Verdict::kFailed, rejected.message, "Run `sluice check` to list all configuration errors."});
  }
  for (const config::Finding& warning : set.warnings) out.push_back({"connectors", Verdict::kWarning, config::to_string(warning)});
  if (!running && set.rejected.empty()) {
    for (const TopicMismatch& mismatch : find_mismatches_offline(daemon, ends.read(daemon, set.connectors)))
      out.push_back(
          {"connector " + mismatch.sink, Verdict::kWarning, fmt::format("{} [{}]", mismatch.text, kTopicMismatchCode), mismatch.hint});
  }
  std::erase_if(set.connectors, [&](const config::ConnectorConfig& connector) {
    return !connector.enabled || config::is_pinned_elsewhere(daemon, connector.node);
  });
  if (running) {
    if (const auto asked = ask_daemon(out, daemon); !asked) out.push_back({"connectors", Verdict::kFailed, error_line(asked.error())});
    return;
  }
  std::vector<Findings> found(set.connectors.size());
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    for (std::size_t i = next++; i < found.size(); i = next++) found[i] = tried(set.connectors[i], *plugins);
  };
  std::vector<std::jthread> workers;
  for (std::size_t i = 1; i < std::min(found.size(), kOpensAtOnceMax); ++i) workers.emplace_back(work);
  work();
  workers.clear();
  for (Findings& some : found) std::ranges::move(some, std::back_inserter(out));
}

}  // namespace sluice::app
