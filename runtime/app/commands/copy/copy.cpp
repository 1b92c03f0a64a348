// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/copy.hpp"

#include <csignal>
#include <cstdlib>
#include <future>

#include <pthread.h>

#include "runtime/app/commands/copy/copy_move.hpp"
#include "runtime/app/commands/copy/copy_run.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/load_loop.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/saved_job.hpp"
#include "runtime/app/commands/copy/sheet_tables.hpp"
#include "runtime/app/commands/copy/spooled_input.hpp"
#include "runtime/app/commands/copy/table_loads.hpp"

namespace sluice::app {
namespace {

// Threads that `work` starts inherit its signal mask, so they cannot take the daemon's signals. A signal meanwhile ends the process.
Result<void> run_with_signals_blocked(const std::function<Result<void>()>& work) {
  const auto run = [&] {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGPIPE}) sigaddset(&signals, signal);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    return work();
  };
  return std::async(std::launch::async, run).get();
}

// Narrows the job to the files of its table. Returns the exit code if the command has ended, as it has after loading several tables.
Result<std::optional<ExitCode>> settle_copy_input(const Console& console, CopyJob& job, const WorkDirectory& work,
                                                  const AssignedTable& assigned) {
  if (assigned.table) {
    read_only_table(job, *assigned.table, assigned.list_file);
    job.input.directory = assigned.list_file.parent_path();
    return std::nullopt;
  }
  if (follows_by_loads(job)) return run_load_loop(console, job, work);
  if (job.source.is_spooled) SLUICE_CHECK(spool_input(console, work, job));
  Result<InputTables> tables;
  SLUICE_CHECK(run_with_signals_blocked([&]() -> Result<void> {
    SLUICE_TRY(InputListing listing, list_input_tables(console, job, work));
    tables = choose_input_tables(console, job, work, std::move(listing));
    return {};
  }));
  if (!tables) {
    const ExitCode code = console.report(tables.error());
    return tables.error().is(Errc::kInvalidArgument) ? ExitCode::kUsage : code;
  }
  TableLoads loads(console, job, work);
  SLUICE_CHECK(run_with_signals_blocked([&] { return loads.prepare(*std::move(tables)); }));
  if (!loads.is_needed()) return std::nullopt;
  SLUICE_TRY(const ExitCode code, loads.run());
  return code;
}

}  // namespace

Result<ExitCode> run_copy(const Console& console, const CopyOptions& options) {
  SLUICE_TRY(const AssignedTable assigned, take_assigned_table());
  const config::Environment environment = config::process_environment();
  const CopyOptions own = assigned.table ? options_for_table(options, *assigned.table) : options;
  Result<CopyJob> job = make_copy_job(own, environment);
  Result<void> usable = job ? check_move_options(*job) : Result<void>(fail(job.error()));
  if (usable) usable = check_load_options(*job);
  if (usable) usable = check_sheet_options(*job);
  if (!usable) {
    console.report(usable.error());
    return ExitCode::kUsage;
  }
  if (const std::string round = assigned_round(*job, environment); !round.empty()) {
    SLUICE_TRY(*job, make_copy_job(options_for_round(own, round), environment));
  }
  for (const auto& [variable, secret] : job->secrets) setenv(variable.c_str(), secret.c_str(), /*replace=*/1);
  // A service's settings, such as its data directory, must not redirect the copy.
  for (const auto& [name, value] : environment) {
    if (name.starts_with("SLUICE__") && (name != "SLUICE__LOG__LEVEL" || value == "error")) unsetenv(name.c_str());
  }
  if (!options.save.empty()) return save_copy_job(console, *job, environment);
  const auto work = WorkDirectory::open(job->key(), environment);
  if (!work) {
    const ExitCode code = console.report(work.error());
    return work.error().is(CopyErrc::kRunning) ? ExitCode::kLocked : code;
  }
  if (const auto ended = settle_copy_input(console, *job, **work, assigned); !ended || *ended) {
    (*work)->remove_if_unused();
    return ended ? Result<ExitCode>(**ended) : fail(ended.error());
  }
  CopyRun run(console, *job, **work);
  std::optional<ExitCode> ended;
  const Result<void> prepared = run_with_signals_blocked([&]() -> Result<void> {
    SLUICE_TRY(ended, run.prepare());
    return {};
  });
  if (prepared && !ended) run.fill(/*shows_log=*/environment.contains("SLUICE__LOG__LEVEL"));
  (*work)->remove_if_unused();
  return prepared ? Result<ExitCode>(*ended) : fail(prepared.error());
}

}  // namespace sluice::app
