// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <utility>

#include <CLI/CLI.hpp>
#include <sluice/duration.hpp>
#include <sluice/size.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/commands/cluster.hpp"
#include "runtime/app/commands/online/connector_health.hpp"
#include "runtime/app/commands/online/online.hpp"
#include "runtime/app/commands/online/online_definitions.hpp"
#include "runtime/app/commands/online/online_reload.hpp"
#include "runtime/app/commands/online/online_tables.hpp"
#include "runtime/app/commands/online/retire.hpp"
#include "runtime/app/commands/online/state_commands.hpp"
#include "runtime/app/commands/status/status.hpp"
#include "runtime/app/commands/top/activity.hpp"
#include "runtime/app/commands/top/top.hpp"
#include "runtime/app/commands/topic_argument.hpp"

namespace sluice::app {

namespace {

constexpr const char* kAgeInMillisecondsHelp = "Like --age, but a plain number means milliseconds";

void add_top_command(CLI::App& app, CommandLine& line) {
  auto& top = line.make<TopOptions>();
  CLI::App* command = add_remote_command(app, line, "top", "Watch the rate, lag and problems of all connectors",
                                         [&](const Console& c) { return show_top(c, line.server, top); });
  command->add_option("--interval", top.interval_seconds, "Seconds between samples")->capture_default_str()->check(CLI::Range(0.1, 3600.0));
  command->add_option("--sort", top.sort, "Order of the rows")
      ->capture_default_str()
      ->check(CLI::IsMember(std::vector<std::string>(kActivityOrders.begin(), kActivityOrders.end())));
  command->add_flag("--once", top.once, "Print one sample and exit; the default without a terminal");
}

void add_cluster_commands(CLI::App& app, CommandLine& line) {
  CLI::App& group = add_group(app, "cluster", "Create, inspect, upgrade and repair a cluster");
  auto& replicas = line.make<bool>();
  add_remote_command(group, line, "status", "Show the nodes and where connectors run; exit with 1 unless healthy", [&](const Console& c) {
    return cluster_status(c, line.server, replicas);
  })->add_flag("--replicas", replicas, "Also list every replica");
  auto& member = line.make<MemberCommand>();
  add_remote_command(group, line, "upgrade", "Raise the feature level once every node runs this release", [&](const Console& c) {
    return upgrade_cluster(c, line.server, member.confirmed);
  })->add_flag("--yes", member.confirmed, "Confirm that no node will return to an older release");
  const auto offline = [&](const char* name, MemberAction action, const char* help) {
    CLI::App* command = group.add_subcommand(name, help);
    add_json_option(*command, line);
    command->add_option("--config", member.config, "Config file of the stopped node")->capture_default_str();
    command->callback(
        [&line, &member, action] { line.run = [&member, action](const Console& c) { return change_member(c, action, member); }; });
    return command;
  };
  offline("init", MemberAction::kInit, "Prepare an empty data directory for a new cluster");
  offline("join", MemberAction::kJoin, "Prepare an empty data directory for a member of an existing cluster");
  offline("replace", MemberAction::kReplace, "Move this node's data aside and rebuild it from the other nodes")
      ->add_flag("--yes", member.confirmed, "Confirm the replacement");
  offline("grow", MemberAction::kGrow, "Convert a data directory from 1 node to 3 or 5, or from 3 to 5");
  offline("recover", MemberAction::kRecover, "Make this node standalone after a majority of the disks is lost")
      ->add_flag("--accept-loss", member.confirmed, "Give up records that only other nodes hold");
}

// Converts a size with a unit to bytes. CLI11 validates any other text as a number.
std::string expand_size_unit(const std::string& text) {
  const auto size = parse_size(text);
  return size ? std::to_string(size->bytes) : text;
}

// CLI11 reads an empty value as an absent optional.
std::string expand_size_limit(const std::string& text) {
  return text == "unlimited" ? "" : expand_size_unit(text);
}

// Converts a duration to milliseconds.
std::string expand_age_limit(const std::string& text) {
  if (text == "unlimited") return "";
  const auto age = parse_duration(text);
  if (!age) throw CLI::ValidationError("'" + text + "' is invalid; use a duration such as 7d, or unlimited");
  return std::to_string(age->count());
}

std::string with_millisecond_unit(const std::string& text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string::npos ? text + "ms" : text;
}

void add_retention_options(CLI::App& command, TopicRetention& retention) {
  command.add_option("TOPIC", retention.name, kTopicHelp)->transform(topic_argument)->required();
  command.add_option("--bytes,--retention-bytes", retention.bytes, "Retention size per partition, such as 10GiB, or unlimited");
  CLI::Option* age = command.add_option("--age", retention.age, "Retention time, such as 7d, or unlimited");
  command.add_option("--retention-age-ms", retention.age, kAgeInMillisecondsHelp)->transform(with_millisecond_unit)->excludes(age);
  command.add_option("--hard-bytes", retention.hard_bytes, "Partition size above which even uncommitted records are deleted, or unlimited");
  command.add_option("--wait-for-consumers", retention.wait_for_consumers, "Retain records that a sink has not committed: true or false");
}

void add_policy_options(CLI::App& command, TopicPolicies& policies) {
  command.add_option("--cleanup", policies.cleanup, "delete (the default), compact, or compact,delete");
  command.add_option("--tombstone-age", policies.tombstone_age, "How long compaction keeps a record with a null payload; default 1d");
  command.add_option("--partitioner", policies.partitioner, "Hash of keys: xxh3 (the default), or murmur2 as in Kafka's Java client");
  command.add_option("--timestamp-type", policies.timestamp_type,
                     "Timestamp that Kafka clients see: create_time (the default) or log_append_time");
  command.add_option("--batch-bytes-max", policies.batch_bytes_max, "Largest batch from a Kafka client, such as 1MiB, or unlimited");
}

void add_topic_change_commands(CLI::App& group, CommandLine& line) {
  auto& configure = line.make<TopicConfigure>();
  CLI::App* command = add_remote_command(group, line, "configure", "Change a topic's options; omitted ones are kept",
                                         [&](const Console& c) { return topic_configure(c, line.server, configure); });
  add_retention_options(*command, configure.retention);
  add_policy_options(*command, configure.policies);
  command->add_option("--compression", configure.compression, "Compression of new batches: lz4, zstd or none");
  command->add_option("--flush-interval-ms", configure.flush_interval_ms, "Fsync interval of a topic that was created with --no-fsync");
  command->add_option("--segment-bytes", configure.segment_bytes, "Maximum size of a segment file, such as 64MiB")
      ->transform(expand_size_unit);
  command->add_option("--record-time", configure.uses_record_time,
                      "Age records by their own timestamps, as Kafka does, and not by their arrival: true or false");
  command->add_flag("--yes", configure.confirmed, "Confirm a change that moves keys or starts compaction");
  auto& add = line.make<TopicAddPartitions>();
  command = add_remote_command(group, line, "add-partitions", "Raise the number of partitions; a dry run without --yes",
                               [&](const Console& c) { return topic_add_partitions(c, line.server, add); });
  command->add_option("TOPIC", add.name, kTopicHelp)->transform(topic_argument)->required();
  command->add_option("--total", add.total, "Number of partitions afterwards, at most 4096")->required();
  command->add_flag("--yes", add.confirmed, "Confirm the change, which cannot be undone");
}

void add_topic_commands(CLI::App& app, CommandLine& line) {
  CLI::App& group = add_group(app, "topic", "Manage topics");
  auto& create = line.make<TopicCreate>();
  CLI::App* command =
      add_remote_command(group, line, "create", "Create a topic", [&](const Console& c) { return topic_create(c, line.server, create); });
  command->add_option("TOPIC", create.name, kTopicHelp)->transform(topic_argument)->required();
  command->add_option("--partitions", create.partitions, "Number of partitions, 1 to 4096; default 1");
  command->add_flag("--no-fsync", create.no_fsync, "Acknowledge records before fsync; a power failure can lose them");
  command->add_flag("--index-sync", create.index_sync, "Fsync the index concurrently with every fsync of the log");
  command->add_option("--compression", create.compression, "Batch compression: lz4, zstd or none; default lz4");
  command->add_option("--flush-interval-ms", create.flush_interval_ms, "Fsync interval with --no-fsync");
  command->add_option("--segment-bytes", create.segment_bytes, "Maximum size of a segment file, such as 64MiB")
      ->transform(expand_size_unit);
  command->add_option("--bytes,--retention-bytes", create.retention_bytes, "Retention size per partition, such as 10GiB; default unlimited")
      ->transform(expand_size_limit);
  CLI::Option* age =
      command->add_option("--age", create.retention_age_ms, "Retention time, such as 7d; default unlimited")->transform(expand_age_limit);
  command->add_option("--retention-age-ms", create.retention_age_ms, kAgeInMillisecondsHelp)
      ->transform([](const std::string& text) { return text.empty() ? text : expand_age_limit(with_millisecond_unit(text)); })
      ->excludes(age);
  command->add_flag("--wait-for-consumers", create.wait_for_consumers,
                    "Retain records that a sink has not committed, up to --hard-bytes; off here, on for a topic that a connector creates");
  command->add_option("--hard-bytes", create.hard_bytes, "Partition size above which even uncommitted records are deleted")
      ->transform(expand_size_limit);
  add_policy_options(*command, create.policies);
  add_remote_command(group, line, "list", "List topics", [&](const Console& c) { return topic_list(c, line.server); });
  auto& name = line.make<std::string>();
  add_remote_command(group, line, "describe", "Show a topic's options and partitions",
                     [&](const Console& c) { return topic_describe(c, line.server, name); })
      ->add_option("TOPIC", name, kTopicHelp)
      ->transform(topic_argument)
      ->required();
  auto& retention = line.make<TopicRetention>();
  command = add_remote_command(group, line, "retention", "Change a topic's retention; omitted settings are kept",
                               [&](const Console& c) { return topic_retention(c, line.server, retention); });
  add_retention_options(*command, retention);
  add_topic_change_commands(group, line);
  auto& purge = line.make<TopicRemoval>();
  command = add_remote_command(group, line, "purge", "Delete all records of a topic; a dry run without --yes",
                               [&](const Console& c) { return topic_purge(c, line.server, purge); });
  command->add_option("TOPIC", purge.name, kTopicHelp)->transform(topic_argument)->required();
  command->add_flag("--yes", purge.carry_out, "Confirm the deletion");
  auto& removal = line.make<TopicRemoval>();
  command = add_remote_command(group, line, "delete", "Delete a topic with its records and offsets; a dry run without --yes",
                               [&](const Console& c) { return topic_delete(c, line.server, removal); });
  command->add_option("TOPIC", removal.name, kTopicHelp)->transform(topic_argument)->required();
  command->add_flag("--yes", removal.carry_out, "Confirm the deletion");
}

void add_record_commands(CLI::App& app, CommandLine& line) {
  auto& out = line.make<Produce>();
  CLI::App* command = add_remote_command(app, line, "produce", "Append records, one JSON object per line",
                                         [&](const Console& c) { return produce(c, line.server, out); });
  command->add_option("TOPIC", out.topic, kTopicHelp)->transform(topic_argument)->required();
  command->add_option("FILE", out.file, "File of records; - for standard input")->capture_default_str();
  CLI::Option* lines = command->add_flag("--lines", out.lines, "Send each line as a payload instead of parsing it as a JSON record");
  command->add_option("--encoding", out.encoding, "Input encoding: auto (UTF-8, -16 or -32), binary, or a name such as windows-1252")
      ->capture_default_str();
  command->add_option("--key", out.key, "Key of every record")->needs(lines);
  command->add_option("--partition", out.partition, "Partition for records that do not specify one");

  auto& in = line.make<Consume>();
  command = add_remote_command(app, line, "consume", "Print records, one JSON object per line",
                               [&](const Console& c) { return consume(c, line.server, in); });
  command->add_option("TOPIC", in.topic, kTopicHelp)->transform(topic_argument)->required();
  command->add_option("--partition", in.partition, "Read only this partition; default all");
  CLI::Option* offset = command->add_option("--offset", in.offset, "Start offset: a number, earliest (default) or latest");
  command->add_option("--time", in.time, "Start at the first record at or after this RFC 3339 time")->excludes(offset);
  command->add_option("--limit", in.limit, "Stop after this many records");
  command->add_flag("--follow", in.follow, "Keep waiting for new records");
  command->add_flag("--payloads", in.payloads, "Print only each record's payload and a line break");
}

void add_connector_commands(CLI::App& app, CommandLine& line) {
  CLI::App& group = add_group(app, "connector", "Inspect and control connectors");
  add_remote_command(group, line, "list", "List connectors with their state, lag and health",
                     [&](const Console& c) { return connector_list(c, line.server); });
  auto& key = line.make<std::string>();
  const auto add_for_key = [&](CLI::App& parent, const std::string& name, const std::string& help,
                               std::function<Result<ExitCode>(const Console&)> run) {
    add_remote_command(parent, line, name, help, std::move(run))->add_option("KEY", key, "The connector's key")->required();
  };
  add_for_key(group, "status", "Show a connector's state, offsets and counters",
              [&](const Console& c) { return connector_status(c, line.server, key); });
  add_for_key(group, "why", "Explain why a connector or job is not making progress, and what to do",
              [&](const Console& c) { return connector_why(c, line.server, key); });
  add_for_key(app, "why", "Alias for `connector why`", [&](const Console& c) { return connector_why(c, line.server, key); });
  for (const char* action : {"pause", "resume", "restart"}) {
    const std::string help = std::string(action) == "pause"    ? "Pause a connector; it stays paused across daemon restarts"
                             : std::string(action) == "resume" ? "Resume a paused connector"
                                                               : "Restart a connector and reload its plugin";
    add_for_key(group, action, help, [&line, &key, action](const Console& c) { return connector_action(c, line.server, key, action); });
  }
  add_for_key(group, "unblock", "Make a dead letter of the record that blocks a sink",
              [&](const Console& c) { return connector_unblock(c, line.server, key); });
  auto& seek = line.make<ConnectorSeek>();
  CLI::App* command = add_remote_command(group, line, "seek", "Reset a sink's offsets",
                                         [&](const Console& c) { return connector_seek(c, line.server, seek); });
  command->add_option("KEY", seek.connector, "The connector's key")->required();
  CLI::Option* offset = command->add_option("--offset", seek.offset, "Target offset: a number, earliest or latest");
  command->add_option("--time", seek.time, "The first record at or after this RFC 3339 time")->excludes(offset);
  command->add_option("--topic", seek.topic, "Reset only this topic; default all")->transform(topic_argument);
  command->add_option("--partition", seek.partition, "Reset only this partition; default all");
  auto& tables = line.make<std::vector<std::string>>();
  command = add_remote_command(group, line, "snapshot", "Make a source read tables again",
                               [&](const Console& c) { return connector_snapshot(c, line.server, key, tables); });
  command->add_option("KEY", key, "The source's key")->required();
  command->add_option("TABLE", tables, "Tables to read, as SCHEMA.TABLE")->required();
  add_for_key(group, "tables", "List a connector's tables, and when each was last found equal to its source",
              [&](const Console& c) { return connector_tables(c, line.server, key); });
  add_for_key(group, "audit", "Recount the log and compare it with the committed counters",
              [&](const Console& c) { return connector_audit(c, line.server, key); });
  auto& logs = line.make<ConnectorLogs>();
  command = add_remote_command(group, line, "logs", "Show a connector's recent log lines",
                               [&](const Console& c) { return connector_logs(c, line.server, logs); });
  command->add_option("KEY", logs.connector, "The connector's key")->required();
  command->add_option("--limit", logs.limit, "Number of lines, at most 1000")->capture_default_str();
  command->add_flag("-f,--follow", logs.follow, "Keep printing new lines");
  CLI::App& state = add_group(app, "state", "Show or replace the stored positions of sources");
  add_for_key(state, "show", "Show a source's stored state", [&](const Console& c) { return state_show(c, line.server, key); });
  add_for_key(state, "keep", "Continue from the stored position after a source's address has changed",
              [&](const Console& c) { return state_choose(c, line.server, key, pipeline::StateChoice::kKeep); });
  add_for_key(state, "reset", "Discard a source's position, so that it starts over",
              [&](const Console& c) { return state_choose(c, line.server, key, pipeline::StateChoice::kReset); });
  auto& file = line.make<std::string>();
  file = "-";
  command = add_remote_command(state, line, "import", "Replace a source's stored state and resume from it",
                               [&](const Console& c) { return state_import(c, line.server, key, file); });
  command->add_option("KEY", key, "The connector's key")->required();
  command->add_option("FILE", file, "Output of `state show --json`; - for standard input")->capture_default_str();
}

void add_health_commands(CLI::App& app, CommandLine& line) {
  auto& job = line.make<std::string>();
  add_remote_command(app, line, "status", "Show the nodes, disks and connectors; exit with 1 if something needs attention",
                     [&](const Console& c) { return show_status(c, line.server, job); })
      ->add_option("JOB", job, "Show only the connectors and topics of this job");
  auto& key = line.make<std::string>();
  auto& code = line.make<std::optional<std::string>>();
  CLI::App* command =
      add_remote_command(*app.get_subcommand("connector"), line, "acknowledge", "Clear lasting conditions, such as a gap at the origin",
                         [&](const Console& c) { return connector_acknowledge(c, line.server, key, code); });
  command->add_option("KEY", key, "The connector's key")->required();
  // CLI11 would read an empty value as an absent optional.
  command->add_option_function<std::string>(
      "CODE", [&code](const std::string& text) { code = text; }, "The condition's code, as shown by `why`; default all");
}

void add_dead_letter_commands(CLI::App& app, CommandLine& line) {
  CLI::App& group = add_group(app, "dlq", "Inspect and retry dead-lettered records");
  auto& list = line.make<DeadLetterList>();
  CLI::App* command = add_remote_command(group, line, "list", "List a connector's dead letters, also without a daemon",
                                         [&](const Console& c) { return dead_letter_list(c, line.server, list); });
  command->add_option("KEY", list.connector, "The connector's key")->required();
  command->add_option("--offset", list.offset, "First dead-letter offset to list");
  command->add_option("--limit", list.limit, "Maximum number to list; default 100");

  auto& key = line.make<std::string>();
  auto& offset = line.make<std::uint64_t>();
  command = add_remote_command(group, line, "show", "Show a dead letter and its record",
                               [&](const Console& c) { return dead_letter_show(c, line.server, key, offset); });
  command->add_option("KEY", key, "The connector's key")->required();
  command->add_option("OFFSET", offset, "Dead-letter offset, as shown by `dlq list`")->required();

  auto& only = line.make<std::optional<std::uint64_t>>();
  auto& force = line.make<bool>();
  command = add_remote_command(group, line, "retry", "Send dead letters through their connector again",
                               [&](const Console& c) { return dead_letter_retry(c, line.server, key, only, force); });
  command->add_option("KEY", key, "The connector's key")->required();
  command->add_option("--offset", only, "Retry only the dead letter at this offset; default all");
  command->add_flag("--force", force, "For a source, also retry records that could overwrite newer ones");

  auto& edit = line.make<DeadLetterEdit>();
  command = add_remote_command(group, line, "edit", "Replace a dead letter with a corrected copy",
                               [&](const Console& c) { return dead_letter_edit(c, line.server, edit); });
  command->add_option("CONNECTOR", edit.connector, "The connector's key")->required();
  command->add_option("OFFSET", edit.offset, "Dead-letter offset, as shown by `dlq list`")->required();
  // CLI11 would read an empty value as an absent optional.
  CLI::Option* payload =
      command->add_option_function<std::string>("--payload", [&edit](const std::string& text) { edit.payload = text; }, "New payload");
  command->add_option("--payload-file", edit.payload_file, "File whose exact bytes are the new payload; - for standard input")
      ->excludes(payload);
  command->add_option_function<std::string>("--key", [&edit](const std::string& text) { edit.key = text; }, "New record key");

  auto& confirmed = line.make<bool>();
  command = add_remote_command(group, line, "purge", "Delete all of a connector's dead letters; a dry run without --yes",
                               [&](const Console& c) { return dead_letter_purge(c, line.server, key, confirmed); });
  command->add_option("KEY", key, "The connector's key")->required();
  command->add_flag("--yes", confirmed, "Confirm the deletion");
}

void add_definition_commands(CLI::App& group, CommandLine& line) {
  auto& options = line.make<DefinitionOptions>();
  const auto add = [&](const char* name, const std::string& argument, DefinitionCommand* run, const char* help) {
    CLI::App* command = add_remote_command(group, line, name, help, [&line, &options, run](const Console& console) -> Result<ExitCode> {
      SLUICE_TRY(const Remote remote, Remote::find(line.server));
      return run(console, remote, options);
    });
    command
        ->add_option(argument, options.target,
                     argument == "KEY" ? "The connector's key" : "Definition in TOML or JSON; - for standard input")
        ->required();
    return command;
  };
  add("validate", "FILE", connector_validate, "Check a definition against the daemon's plugins and allow-list");
  CLI::App* create = add("create", "FILE", connector_create, "Store and start a new connector");
  add("diff", "FILE", connector_diff, "Show what `apply` would change");
  CLI::App* apply = add("apply", "FILE", connector_apply, "Create or update a stored connector");
  add("show", "KEY", connector_show, "Print a connector's definition with its secrets masked")
      ->add_option("VERSION", options.version, "Default: the active version");
  add("versions", "KEY", connector_versions, "List the stored versions of a connector");
  CLI::App* rollback = add("rollback", "KEY", connector_rollback, "Restore an earlier version of a stored connector");
  rollback->add_option("VERSION", options.version, "Default: the previous version");
  CLI::App* removal = add("delete", "KEY", connector_delete, "Stop and delete a stored connector; a dry run without --yes");
  removal->add_flag("--yes", options.confirmed, "Confirm the deletion");
  for (CLI::App* command : {create, apply, rollback})
    command->add_flag("--dry-run", options.dry_run, "Show what would change without applying it");
  for (CLI::App* command : {apply, rollback, removal})
    command->add_option("--expected-version", options.expected_version, "Fail unless this is the active version");
}

void add_reload_commands(CLI::App& app, CommandLine& line) {
  auto& dry_run = line.make<bool>();
  auto& local = line.make<bool>();
  CLI::App* reload = add_remote_command(app, line, "reload", "Apply added, changed and removed connector files to the running daemon",
                                        [&](const Console& c) { return reload_connectors(c, line.server, dry_run, local); });
  reload->add_flag("--dry-run", dry_run, "Show what would change without applying it");
  reload->add_flag("--local", local, "Reload only this node, not the whole cluster");
  auto& key = line.make<std::string>();
  auto& node = line.make<std::string>();
  CLI::App* move = add_remote_command(*app.get_subcommand("connector"), line, "move", "Drain a connector and start it on another node",
                                      [&](const Console& c) { return connector_move(c, line.server, key, node); });
  move->add_option("KEY", key, "The connector's key")->required();
  move->add_option("NODE", node, "The name of a cluster member or worker")->required();
  auto& confirmed = line.make<bool>();
  CLI::App* purge = add_remote_command(*app.get_subcommand("connector"), line, "purge",
                                       "Delete the offsets and source states of a removed or disabled connector",
                                       [&](const Console& c) { return connector_purge(c, line.server, key, confirmed); });
  purge->add_option("KEY", key, "Connector key")->required();
  purge->add_flag("--yes", confirmed, "Delete them; without this flag they are only listed");
  auto& retirement = line.make<RetireOptions>();
  CLI::App* retire = add_remote_command(app, line, "retire", "Remove what a removed job has left; a dry run without --yes",
                                        [&](const Console& c) { return retire_job(c, line.server, retirement); });
  retire->add_option("JOB", retirement.job, "The job's name, as `sluice status` lists it")->required();
  retire->add_flag("--yes", retirement.is_confirmed, "Confirm the deletion");
  retire->add_flag("--keep-server-objects", retirement.keeps_server_objects,
                   "Leave a replication slot, and do not contact the source's server");
}

}  // namespace

void add_online_commands(CLI::App& app, CommandLine& line) {
  add_top_command(app, line);
  add_topic_commands(app, line);
  add_cluster_commands(app, line);
  add_record_commands(app, line);
  add_connector_commands(app, line);
  add_definition_commands(*app.get_subcommand("connector"), line);
  add_health_commands(app, line);
  add_dead_letter_commands(app, line);
  add_reload_commands(app, line);
}

}  // namespace sluice::app
