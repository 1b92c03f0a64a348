// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/status/status.hpp"

#include <algorithm>
#include <set>
#include <string>

#include "runtime/app/commands/online/job_members.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/waiting_dead_letters.hpp"
#include "runtime/app/commands/status/status_report.hpp"
#include "runtime/base/advice.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/jobs/stand_alone.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"

namespace sluice::app {
namespace {

bool lacks_route(const Result<boost::json::value>& response) {
  return !response && response.error().to_string().contains("http.no_such_route");
}

// Asks only about the connectors whose dead-letter topic has records.
void count_dead_letters(const Remote& remote, const boost::json::value& topics, boost::json::value& connectors) {
  std::set<std::string> filled;
  for (const boost::json::value& topic : array_field(topics, "topics")) {
    for (const boost::json::value& partition : array_field(topic, "partitions")) {
      if (number_or_zero(partition, "next_offset") > number_or_zero(partition, "first_offset")) filled.insert(text_field(topic, "name"));
    }
  }
  if (array_field(connectors, "connectors").empty()) return;
  for (boost::json::value& row : connectors.at("connectors").as_array()) {
    if (filled.contains(client::to_string(pipeline::dead_letter_topic(text_field(row, "key"))))) add_waiting_dead_letters(remote, row);
  }
}

Result<void> keep_only_job(const std::string& job, StatusResponses& responses) {
  boost::json::array connectors;
  std::set<std::string> names;
  for (const boost::json::value& row : array_field(responses.connectors, "connectors")) {
    if (value_field(row, "job") != boost::json::string_view(job)) continue;
    connectors.push_back(row);
    names.insert("dlq/dlq." + text_field(row, "key"));
    for (const boost::json::value& topic : array_field(row, "topics")) names.emplace(topic.as_string());
  }
  if (connectors.empty()) return fail(Errc::kNotFound, "the daemon has no job `" + job + "`; `sluice connector list` shows what it runs");
  responses.connectors.as_object()["connectors"] = std::move(connectors);
  // A rejection of this job also shows in its connectors' health.
  const auto is_rejection = [](const boost::json::value& problem) { return value_field(problem, "code") == "config.rejected"; };
  for (boost::json::value& node : responses.nodes.at("nodes").as_array()) {
    boost::json::array& problems = node.at("problems").as_array();
    problems.erase(std::ranges::remove_if(problems, is_rejection).begin(), problems.end());
  }
  if (!responses.topics || responses.topics->is_null()) return {};
  boost::json::array& topics = responses.topics->at("topics").as_array();
  const auto is_of_other = [&](const boost::json::value& topic) { return !names.contains(text_field(topic, "name")); };
  topics.erase(std::ranges::remove_if(topics, is_of_other).begin(), topics.end());
  return {};
}

}  // namespace

Result<ExitCode> show_status(const Console& console, ServerOptions server, const std::string& job) {
  if (!job.empty()) select_job_file(server, job);
  SLUICE_TRY(const Remote remote, Remote::find(server));
  StatusResponses responses;
  auto nodes = remote.get("/api/v1/nodes");
  if (lacks_route(nodes))
    return fail(Errc::kInvalidArgument, "the daemon's release is too old for `sluice status`; upgrade it, or run `sluice connector list`");
  SLUICE_TRY(responses.nodes, std::move(nodes));
  if (auto cluster = remote.get("/api/v1/cluster"); !lacks_route(cluster)) {
    SLUICE_TRY(responses.cluster, std::move(cluster));
  }
  SLUICE_TRY(responses.connectors, remote.get("/api/v1/connectors"));
  // Without a quorum, the request would only time out.
  if (value_field(responses.cluster, "quorum") != false) responses.topics = remote.get("/api/v1/topics");
  if (job.empty() && responses.cluster.is_null())
    responses.removed_jobs = remote.get("/api/v1/removed-jobs").value_or(boost::json::value());
  if (!job.empty()) SLUICE_CHECK(keep_only_job(job, responses));
  if (responses.topics) count_dead_letters(remote, *responses.topics, responses.connectors);
  const boost::json::value report = status_report(responses);
  std::string text = status_text(report);
  // Without the option, a suggested command would reach the daemon of sluice.toml.
  if (server.config.filename() != "sluice.toml" && advises_command(text, "sluice") && server.config != config::default_config_file())
    text += "\nRun these commands with --config " + printable(server.config.string()) + "\n";
  console.print_result(report, text);
  return value_field(report, "ok") == true ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
