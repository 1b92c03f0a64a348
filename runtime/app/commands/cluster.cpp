// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/cluster.hpp"

#include <boost/json.hpp>
#include <map>
#include <set>

#include "core/backup/catalog_reader.hpp"
#include "core/log/recovery/verify.hpp"
#include "core/node/cluster/reconfigure.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/app/commands/offline/log_place.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/app/module.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/placement/cluster/options.hpp"

namespace sluice::app {
namespace {

Result<std::string> recover_member(const config::DaemonConfig& daemon, const std::string& runtime_dir, bool confirmed) {
  const std::string data_dir = daemon.data_dir;
  SLUICE_TRY(node::LogViews views, node::read_log_views(storage::posix_storage(), data_dir));
  SLUICE_TRY(const LogsAt place, logs_at(data_dir, runtime_dir));
  // If the catalog is unreadable, its own row says why.
  const auto names = backup::partition_names(backup::read_catalog(storage::posix_storage(), data_dir).value_or(metadata::Catalog()));
  std::multimap<std::string, std::vector<std::string>> rows;
  for (log::LogOptions options : place.logs) {
    options.verify_sealed = false;
    SLUICE_TRY(const log::Verdict log, log::verify(storage::posix_storage(), options));
    const std::optional<View> view = views[options.directory];
    std::string note = view ? "" : "incomplete copy";
    if (log.refusal) note = printable(log.refusal->message());
    const auto name = names.find({options.group, options.incarnation});
    const std::string label = name != names.end() ? printable(name->second) : options.group == kMetadataGroup ? "catalog" : "-";
    rows.insert({label,
                 {label, std::filesystem::path(options.directory).filename(), view ? fmt::to_string(*view) : "-",
                  fmt::to_string(log.head.op), fmt::to_string(log.head.next_offset), note}});
  }
  Table table({"PARTITION", "LOG", "VIEW", "LAST OP", "NEXT OFFSET", "NOTE"});
  for (const auto& [label, row] : rows) table.add(row);
  if (!confirmed) {
    return table.text() +
           "\nRecovery keeps these logs. Acknowledged records that only other nodes hold are lost.\n"
           "A Kafka transaction may then be committed in some of its partitions and missing in others.\n"
           "Nothing was changed. Stop all other nodes for good, then repeat with --accept-loss.";
  }
  SLUICE_CHECK(node::leave_cluster(storage::posix_storage(), data_dir));
  SLUICE_TRY(const std::string gap_note, finish_rollback(daemon));
  return table.text() + "\n" + gap_note +
         "This is now a standalone node with a new cluster id.\nRemove [cluster] and start it, or run `sluice cluster grow` to form a "
         "new cluster.\nEmpty the data directories of the other nodes before you start them again.";
}

std::string steps_after(node::Growth growth, const std::string& data_dir) {
  if (growth == node::Growth::kAssigned) return "Start the node with `sluice run`.";
  if (growth == node::Growth::kExtended)
    return "Repeat this on the other old members, run `sluice cluster join` on the new ones, then start all nodes.";
  return fmt::format("Before you start it, copy {} to each other node and run `sluice cluster grow` there.", printable(data_dir));
}

Result<std::string> run_member_action(MemberAction action, const config::DaemonConfig& daemon, bool confirmed) {
  storage::Storage& storage = storage::posix_storage();
  const std::string data_dir = daemon.data_dir;
  const std::string runtime_dir = daemon.runtime_dir.empty() ? default_runtime_dir() : daemon.runtime_dir.string();
  if (action == MemberAction::kRecover) return recover_member(daemon, runtime_dir, confirmed);
  const auto options = placement::cluster::options_of(daemon);
  if (!options) return fail(config::Errc::kInvalid, fmt::format("{} needs a [cluster] table with 3 or 5 members", daemon.file.string()));
  SLUICE_CHECK(bus::validate(options->bus));
  const node::MemberSeat seat = options->seat();
  const std::string prepared = fmt::format("Prepared {}.\n", to_string(seat));
  if (action == MemberAction::kInit) {
    SLUICE_CHECK(node::init_member(storage, data_dir, seat));
    return prepared + "Start it with `sluice run`.";
  }
  if (action == MemberAction::kGrow) {
    SLUICE_TRY(const node::Growth growth, node::grow_member(storage, data_dir, runtime_dir, seat));
    return prepared + steps_after(growth, data_dir);
  }
  std::string joined = prepared + "Start it with `sluice run`. It copies the data once all other nodes are running.";
  if (action == MemberAction::kJoin) {
    SLUICE_CHECK(node::join_member(storage, data_dir, seat));
    return joined;
  }
  if (!confirmed) {
    return fmt::format(
        "This moves the contents of {} aside, so that the node is rebuilt from the others.\nNothing was changed. Check that "
        "all other nodes are up, then repeat with --yes.",
        printable(data_dir));
  }
  SLUICE_TRY(const std::string kept, node::replace_member(storage, data_dir, seat));
  return fmt::format("{}\nThe old contents are in {}; delete them once the cluster is healthy.", joined, printable(kept));
}

// Empty for a daemon that has no feature level: release 0.1, or the Kafka back end.
std::string feature_level_text(const boost::json::value& status) {
  const boost::json::value& level = value_field(status, "feature_level");
  if (!level.is_number()) return "";
  std::set<std::uint64_t> supported;
  std::string listed;
  bool all_known = true;
  for (const auto& row : array_field(status, "members")) {
    const boost::json::value& newest = value_field(row, "supported_feature_level");
    all_known = all_known && newest.is_number();
    if (!newest.is_number()) continue;
    supported.insert(newest.to_number<std::uint64_t>());
    listed += fmt::format("{}{} up to {}", listed.empty() ? "" : ", ", text_field(row, "name"), text_field(row, "supported_feature_level"));
  }
  std::string out = "feature level " + text_field(status, "feature_level");
  if (supported.size() > 1) {
    out += fmt::format("; the nodes run different releases ({})", listed);
  } else if (all_known && !supported.empty() && *supported.begin() > level.to_number<std::uint64_t>()) {
    out += fmt::format("; `sluice cluster upgrade` raises it to {}", *supported.begin());
  }
  return out + "\n";
}

// Replaces the error of a daemon that lacks a cluster route.
Result<boost::json::value> explain_missing_route(Result<boost::json::value> response, const char* why) {
  if (!response && response.error().to_string().contains("http.no_such_route")) return fail(Errc::kInvalidArgument, why);
  return response;
}

std::string cluster_text(const boost::json::value& status, bool with_replicas) {
  const char* health = value_field(status, "quorum") == true ? "degraded" : "no quorum";
  if (value_field(status, "healthy") == true) health = "healthy";
  Table members({"NODE", "ADDRESS", "STATE", "PRIMARIES", "LAG"});
  Table replicas({"NODE", "GROUP", "STATE", "VIEW", "APPLIED", "LAG"});
  for (const auto& row : array_field(status, "members")) {
    members.add({text_field(row, "name"), text_field(row, "address"), text_field(row, "state"), text_field(row, "primaries"),
                 text_field(row, "lag")});
    if (!with_replicas) continue;
    for (const auto& item : row.at("replicas").as_object()) {
      const auto& it = item.value();
      replicas.add({text_field(row, "name"), printable(item.key()), text_field(it, "state"), text_field(it, "view"),
                    text_field(it, "applied"), text_field(it, "lag")});
    }
  }
  Table connectors({"CONNECTOR", "NODE", "STANDBY"});
  for (const auto& row : array_field(status, "connectors")) {
    std::string standby = value_field(row, "pinned") == true ? "none (pinned)" : "";
    for (const auto& name : array_field(row, "standby")) standby += (standby.empty() ? "" : ", ") + printable(name.as_string());
    connectors.add({text_field(row, "key"), text_field(row, "node"), standby.empty() ? "none" : standby});
  }
  std::string out = fmt::format("cluster {}: {} (as seen by {})\n", text_field(status, "name"), health, text_field(status, "node"));
  out += feature_level_text(status);
  for (const Table* table : {&members, &connectors, &replicas}) out += table->empty() ? "" : "\n" + table->text();
  for (const auto& problem : array_field(status, "problems")) out += fmt::format("\nproblem: {}\n", printable(problem.as_string()));
  return out;
}

}  // namespace

Result<ExitCode> change_member(const Console& console, MemberAction action, const MemberCommand& command) {
  SLUICE_TRY(const auto daemon, config::load_daemon_config(command.config, config::process_environment()));
  SLUICE_TRY(const std::string message, run_member_action(action, daemon, command.confirmed));
  const bool done = command.confirmed || (action != MemberAction::kReplace && action != MemberAction::kRecover);
  console.print_result(boost::json::object{{"data_dir", daemon.data_dir.string()}, {"done", done}, {"message", message}}, message + "\n");
  return done ? ExitCode::kOk : ExitCode::kFailure;
}

Result<ExitCode> cluster_status(const Console& console, const ServerOptions& server, bool with_replicas) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  SLUICE_TRY(const auto status,
             explain_missing_route(remote.get("/api/v1/cluster"),
                                   "the daemon is a standalone node: its configuration has no [cluster] table with 3 or 5 members"));
  console.print_result(status, cluster_text(status, with_replicas));
  return value_field(status, "healthy") == true ? ExitCode::kOk : ExitCode::kFailure;
}

Result<ExitCode> upgrade_cluster(const Console& console, const ServerOptions& server, bool confirmed) {
  SLUICE_TRY(const Remote remote, Remote::find(server));
  if (!confirmed) {
    return fail(Errc::kInvalidArgument,
                "after the feature level is raised, no node can return to an older release. Nothing was changed. Repeat with --yes");
  }
  SLUICE_TRY(const auto result, explain_missing_route(remote.post("/api/v1/cluster/upgrade", boost::json::object()),
                                                      "the daemon has no feature level: it runs release 0.1, or on the Kafka back end"));
  if (console.json()) {
    console.print_json(result);
  } else {
    const bool raised = value_field(result, "feature_level") != value_field(result, "previous_feature_level");
    console.print(fmt::format("The feature level is {} {}.\n", raised ? "now" : "already", text_field(result, "feature_level")));
  }
  return ExitCode::kOk;
}

}  // namespace sluice::app
