// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/status/status.hpp"

#include <set>
#include <string>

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

}  // namespace

Result<ExitCode> show_status(const Console& console, const ServerOptions& server) {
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
  if (responses.topics) count_dead_letters(remote, *responses.topics, responses.connectors);
  const boost::json::value report = status_report(responses);
  std::string text = status_text(report);
  // Without the option, a suggested command would reach the daemon of sluice.toml.
  if (server.config.filename() != "sluice.toml" && server.config != config::default_config_file() && advises_command(text, "sluice"))
    text += "\nRun these commands with --config " + printable(server.config.string()) + "\n";
  console.print_result(report, text);
  return value_field(report, "ok") == true ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
