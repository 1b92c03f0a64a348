// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include <algorithm>
#include <utility>

#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/commands/online/job_members.hpp"
#include "runtime/app/error_catalog.hpp"
#include "runtime/modules/mirror/commands/mirror.hpp"
#include "runtime/modules/mirror/compare/errc.hpp"
#include "runtime/modules/mirror/move/copied_database.hpp"
#include "runtime/modules/mirror/watch/table_watch.hpp"

namespace sluice::app {
namespace {

// After a job's name, the next argument is one of its sinks, or else the first table.
Result<void> resolve_mirror_job(ServerOptions& server, MirrorOptions& mirror, bool takes_tables) {
  const std::string job = mirror.source;
  select_job_file(server, job);
  const JobMembers members = find_job_members(server, job);
  if (members.empty()) return {};
  SLUICE_TRY(mirror.source, only_member(job, members.sources));
  if (!mirror.sink.empty() && (!takes_tables || std::ranges::count(members.sinks, mirror.sink) > 0)) return {};
  if (!mirror.sink.empty()) mirror.tables.insert(mirror.tables.begin(), mirror.sink);
  SLUICE_TRY(mirror.sink, only_member(job, members.sinks));
  return {};
}

CLI::App* add_mirror_command(CLI::App& group, CommandLine& line, MirrorOptions& mirror, const std::string& name, const std::string& help,
                             std::function<Result<ExitCode>(const Console&)> run) {
  return add_remote_command(group, line, name, help,
                            [&line, &mirror, name, run = std::move(run)](const Console& console) -> Result<ExitCode> {
                              SLUICE_CHECK(resolve_mirror_job(line.server, mirror, /*takes_tables=*/name != "cutover"));
                              if (!mirror.sink.empty()) return run(console);
                              console.warn("error: SINK is required, because `" + mirror.source + "` is not the name of a running job");
                              return ExitCode::kUsage;
                            });
}

void add_mirror_commands(CLI::App& app, CommandLine& line) {
  CLI::App& group = add_group(app, "mirror", "Verify, repair and cut over to a database mirror");
  auto& mirror = line.make<MirrorOptions>();
  CLI::App* verify =
      add_mirror_command(group, line, mirror, "verify", "Compare mirrored tables with their source; exit with 1 unless all are equal",
                         [&](const Console& c) { return mirror_verify(c, line.server, mirror); });
  CLI::App* sequences = add_mirror_command(group, line, mirror, "sequences", "Advance the target's sequences to the source's",
                                           [&](const Console& c) { return mirror_sequences(c, line.server, mirror); });
  for (CLI::App* command : {verify, sequences}) {
    command->add_option("SOURCE", mirror.source, "The source connector's key, or a job's name")->required();
    command->add_option("SINK", mirror.sink, "The sink connector's key; omit it after the name of a job with one sink");
    command->add_option("TABLE", mirror.tables, "Source tables, as SCHEMA.TABLE or TABLE; default all");
  }
  verify->add_flag("--repair", mirror.repair, "Copy the differing rows again, then verify again");
  verify->add_option("--rows-per-second", mirror.rows_per_second, "Rows to read per second from each database; default no limit")
      ->check(CLI::Range(0, 1'000'000'000));
  auto& plan = line.make<CutoverOptions>();
  CLI::App* cutover =
      add_mirror_command(group, line, mirror, "cutover", "Verify a mirror, give its target the rest of the schema, and stop the sink",
                         [&](const Console& c) { return mirror_cutover(c, line.server, mirror, plan); });
  cutover->add_option("SOURCE", mirror.source, "The source connector's key, or a job's name")->required();
  cutover->add_option("SINK", mirror.sink, "The sink connector's key; omit it after the name of a job with one sink");
  CLI::Option* yes = cutover->add_flag("--yes", plan.confirmed, "Run the SQL and stop the sink; without this flag the SQL is only printed");
  cutover->add_flag("--prepare", plan.prepares, "Build the indexes, compare the rows and rehearse the rest, while the application runs")
      ->excludes(yes);
  cutover
      ->add_option("--type", plan.types,
                   "Convert columns: TABLE.COLUMN=TYPE, SOURCE_TYPE=TYPE or TABLE.COLUMN:SOURCE_TYPE=TYPE; repeatable")
      ->allow_extra_args(false);
  cutover->add_flag("--defer-foreign-keys", plan.defer_foreign_keys,
                    "Let PostgreSQL check the new foreign keys at commit, as Django expects");
  cutover->add_flag("--skip-verify", plan.skip_verify, "Wait for the mirror, but do not compare the rows");
  for (CLI::App* command : {verify, cutover}) {
    command->add_option("--jobs", mirror.jobs, "Connections to each database that compare tables at once")
        ->capture_default_str()
        ->check(CLI::Range(1, 16));
    command->add_option("--timeout", mirror.timeout_seconds, "Seconds to wait for a mirror that is behind and makes no progress")
        ->capture_default_str()
        ->check(CLI::Range(1, 86'400));
  }
}

std::unique_ptr<Service> make_mirror_service(const ServiceContext& context) {
  return std::make_unique<TableWatch>(context);
}

}  // namespace

Module mirror_module() {
  return {.add_codes = append_codes<mirror::Errc>,
          .add_commands = add_mirror_commands,
          .make_service = make_mirror_service,
          .make_move = make_copied_database};
}

}  // namespace sluice::app
