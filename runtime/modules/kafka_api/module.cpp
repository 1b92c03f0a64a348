// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include <CLI/CLI.hpp>

#include "core/backup/offset_gap.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/commands/topic_argument.hpp"
#include "runtime/app/error_catalog.hpp"
#include "runtime/modules/kafka_api/group_commands.hpp"
#include "runtime/modules/kafka_api/groups/admin/errc.hpp"
#include "runtime/modules/kafka_api/import/command/errc.hpp"
#include "runtime/modules/kafka_api/import/command/import_kafka.hpp"
#include "runtime/modules/kafka_api/kafka_service.hpp"

namespace sluice::app {
namespace {

void add_kafka_codes(std::vector<const ErrorInfo*>& catalog) {
  append_codes<kafka_api::GroupErrc>(catalog);
  append_codes<ImportErrc>(catalog);
}

void add_consumer_group_commands(CLI::App& app, CommandLine& line) {
  CLI::App& parent = add_group(app, "group", "Inspect, reset and delete the consumer groups of Kafka clients");
  auto& options = line.make<GroupOptions>();
  const auto add = [&](const char* name, GroupCommand* run, const char* help) {
    return add_remote_command(parent, line, name, help, [&line, &options, run](const Console& console) -> Result<ExitCode> {
      SLUICE_TRY(const Remote remote, Remote::find(line.server));
      return run(console, remote, options);
    });
  };
  add("list", group_list, "List consumer groups with their lag");
  CLI::App* show = add("describe", group_describe, "Show a group's offsets, lag and members");
  CLI::App* reset = add("reset", group_reset, "Reset the offsets of a group that has no members; a dry run without --yes");
  CLI::App* removal = add("delete", group_delete, "Delete a group that has no members; a dry run without --yes");
  for (CLI::App* command : {show, reset, removal}) command->add_option("GROUP", options.name, "The consumers' group.id")->required();
  CLI::Option* offset = reset->add_option("--offset", options.target.offset, "Target offset: a number, earliest or latest");
  reset
      ->add_option("--time", options.target.time,
                   "The first record appended at or after this RFC 3339 time; imported records keep their own time")
      ->excludes(offset);
  reset->add_option("--topic", options.target.topic, "Reset this topic; default all partitions that have an offset")
      ->transform(topic_argument);
  reset->add_option("--partition", options.target.partition, "Reset only this partition; default all");
  reset->add_flag("--yes", options.confirmed, "Confirm the reset");
  removal->add_option("--topic", options.target.topic, "Delete only the offsets of this topic, which no member may subscribe to")
      ->transform(topic_argument)
      ->check([](const std::string& topic) { return topic.empty() ? "the topic name is empty" : ""; });
  removal->add_flag("--yes", options.confirmed, "Confirm the deletion");
}

void add_kafka_commands(CLI::App& app, CommandLine& line) {
  add_consumer_group_commands(app, line);
  CLI::App& group = *app.get_subcommand("import");
  auto& options = line.make<ImportKafkaOptions>();
  CLI::App* kafka = add_remote_command(group, line, "kafka", "Copy and verify the topics and consumer groups of a Kafka cluster",
                                       [&](const Console& c) { return import_kafka(c, line.server, options); });
  kafka->add_option("--from", options.brokers, "Brokers of the old cluster: HOST:PORT, separated by commas")->required();
  kafka->add_option("--command-config", options.command_config, "Properties file with the old cluster's TLS and SASL settings");
  kafka->add_flag("--follow", options.follow, "Keep copying until SIGTERM or Ctrl-C, then finish the import");
  for (const auto& [noun, selection] : {std::pair<std::string, NameSelection*>("topic", &options.topics), {"group", &options.groups}}) {
    kafka->add_option("--" + noun, selection->included, "Import only this " + noun + ", or those that match a pattern; may be repeated")
        ->allow_extra_args(false);
    kafka->add_option("--exclude-" + noun, selection->excluded, "Skip this " + noun + ", or those that match a pattern; may be repeated")
        ->allow_extra_args(false);
  }
}

std::unique_ptr<Service> make_kafka_service(const ServiceContext& context) {
  return std::make_unique<KafkaService>(context);
}

// Keeps consumers from skipping the records that are appended after a rollback.
Result<std::string> protect_kafka_offsets(const config::DaemonConfig& daemon) {
  if (!daemon.kafka_api) return std::string();
  if (auto skipped = backup::skip_used_offsets(storage::posix_storage(), system_clock(), daemon.data_dir); !skipped) {
    return fail(std::move(skipped).error().with("note",
                                                "the data is in place; fix the error, then run `sluice restore --in-place` without "
                                                "[cluster], or Kafka consumers may skip new records"));
  }
  return "Offsets continue after a gap, so that Kafka consumers with a later position skip no new record.\n";
}

}  // namespace

Module kafka_api_module() {
  return {.add_codes = add_kafka_codes,
          .add_commands = add_kafka_commands,
          .make_service = make_kafka_service,
          .port_file = "kafka.port",
          .check_certificate = kafka_certificate_warnings,
          .after_rollback = protect_kafka_offsets};
}

}  // namespace sluice::app
