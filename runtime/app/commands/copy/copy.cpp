// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/copy.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>
#include <map>
#include <ranges>

#include <pthread.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "core/base/clock.hpp"
#include "runtime/app/commands/copy/copy_move.hpp"
#include "runtime/app/commands/copy/copy_watch.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/export_run.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_run.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/copy/spooled_input.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {
namespace {

constexpr std::size_t kCopyTablesNamedMax = 10;
// Stored as CopyAttempt::input once the input has proved malformed. A corrected object would be read from its start.
constexpr const char* kMalformedCopyInput = "malformed";

// The sink's own files are in `_sluice`.
bool has_copied_files(const std::filesystem::path& directory) {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator it(directory, error), end; !error && it != end; it.increment(error)) {
    if (it->path().filename() == "_sluice") it.disable_recursion_pending();
    if (it->is_regular_file(error)) return true;
  }
  return error && error != std::errc::no_such_file_or_directory;
}

// The name of each file starts with that of its partition's state.
bool has_appended_files(const std::filesystem::path& directory, const std::string& run, const std::string& table) {
  std::error_code error;
  for (const auto& state : std::filesystem::directory_iterator(directory / "_sluice" / run, error)) {
    for (const auto& file : std::filesystem::recursive_directory_iterator(directory / table, error)) {
      if (file.path().filename().native().starts_with(state.path().stem().native())) return true;
    }
  }
  return error && std::filesystem::exists(directory / "_sluice" / run, error);
}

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

Result<ExitCode> save_copy_job(const Console& console, const CopyJob& job) {
  SLUICE_TRY(JobPlan plan, plan_job(*job.make_catalog(), job.request));
  std::erase_if(plan.directories, [](const std::filesystem::path& directory) { return directory != "connectors.d"; });
  SLUICE_CHECK(write_job(plan, job.options.save));
  boost::json::array files;
  boost::json::array variables;
  std::string text;
  for (const JobFile& file : plan.files) {
    files.emplace_back((job.options.save / file.path).string());
    text += fmt::format("Created {}\n", printable((job.options.save / file.path).string()));
  }
  text += fmt::format("\nNothing was copied. In {}, run:\n  sluice run{}\n", printable(job.options.save.string()),
                      job.options.follow ? "" : " --until-drained --strict");
  for (const auto& [variable, secret] : job.secrets) {
    variables.emplace_back(variable);
    text += fmt::format("A secret is not saved. Set {} first.\n", variable);
  }
  if (job.can_keep_rows() && !job.options.replace) {
    text += "The saved job refuses an existing table that has rows.\n";
  } else if (job.destination.is_database()) {
    text += fmt::format("The saved job {} the rows of existing tables.\n", job.can_append() ? "adds to" : "replaces");
  }
  console.print_result(boost::json::object{{"files", files}, {"variables", variables}}, text);
  return ExitCode::kOk;
}

// One execution of a copy that writes to its destination batch by batch. It begins or resumes an attempt.
class CopyRun {
 public:
  CopyRun(const Console& console, const CopyJob& job, const WorkDirectory& work)
      : console_(console), job_(job), work_(work), endpoints_(job, work), move_(console, job, work, endpoints_, attempt_) {}

  [[nodiscard]] CopyEndpoints& endpoints() { return endpoints_; }

  // For a job that LoadRun would take: resumes or discards an attempt that has written to the table itself. Returns whether it resumes.
  Result<bool> resume_unstaged() {
    SLUICE_TRY(const std::optional<CopyAttempt> earlier, work_.attempt());
    if (!earlier || !earlier->load.is_null()) return false;
    SLUICE_CHECK(prepare(/*may_begin=*/false));
    return resumes_;
  }

  // Checks both ends. Afterwards the work directory has the configuration, and the attempt unless a table must first be truncated.
  Result<void> prepare(bool may_begin = true) {
    const bool reads_files_once = !job_.paths.empty() && !job_.options.follow;
    SLUICE_TRY(const std::string input, reads_files_once ? input_digest(job_.paths) : Result<std::string>(""));
    SLUICE_TRY(const std::optional<CopyAttempt> earlier, work_.attempt());
    if (job_.options.finish && !earlier) {
      return fail(Error(CopyErrc::kFailed, "there is no unfinished copy with these addresses and options")
                      .with("hint", "It may be finished already. To begin one, pass --follow instead of --finish."));
    }
    const CopyAttempt fresh{.run = random_copy_name(job_.run_prefix()),
                            .slot = earlier ? earlier->slot : work_.slot_name(),
                            .began = format_rfc3339(system_clock().wall()),
                            .input = input,
                            .replaces = job_.options.replace,
                            .appends = job_.options.append,
                            .edition = job_.request.edition};
    attempt_ = earlier.value_or(fresh);
    move_.adopt_options();
    SLUICE_CHECK(endpoints_.configure(attempt_));
    if (has_only_cleanup()) return {};
    SLUICE_CHECK(move_.check());
    SLUICE_CHECK(endpoints_.check_source());
    SLUICE_CHECK(endpoints_.check_destination());
    SLUICE_TRY(const std::vector<CopiedTable> tables, destination_tables(/*exact=*/false));
    if (earlier) {
      SLUICE_TRY(resumes_, can_resume(input, tables));
      if (resumes_ && attempt_.move != earlier->move) SLUICE_CHECK(work_.store(attempt_));
      if (resumes_) return check_repeats();
    }
    if ((job_.destination.is_declared() || job_.destination.kind == CopyAddress::Kind::kSqlite) && !job_.can_append())
      SLUICE_CHECK(check_targets_differ(tables));
    SLUICE_CHECK(check_existing_rows(tables, earlier.has_value()));
    SLUICE_CHECK(earlier ? discard_attempt() : work_.discard_attempt());
    if (!may_begin) return {};
    attempt_ = fresh;
    move_.adopt_options();
    if (earlier) SLUICE_CHECK(endpoints_.configure(attempt_));
    SLUICE_CHECK(move_.begin(tables));
    if (job_.reads_files_once() && !job_.is_sql_load()) SLUICE_CHECK(plan());
    // A database's snapshot replaces the rows by itself.
    must_truncate_ = job_.options.replace && !job_.source.is_database() && std::ranges::any_of(tables, has_rows);
    if (loads_sql_table() && std::ranges::none_of(tables, has_rows)) SLUICE_CHECK(endpoints_.supersede_other_attempts());
    return must_truncate_ ? Result<void>() : work_.store(attempt_);
  }

  // An earlier run has cut the destination over, but has not ended.
  [[nodiscard]] bool has_only_cleanup() const { return move_.is_finished() && !job_.options.fresh; }
  ExitCode clean_up() { return finish({.has_ended = true}); }

  [[noreturn]] void run(bool shows_log) {
    if (resumes_ && !console_.json() && !job_.options.finish) {
      console_.warn(fmt::format("Resuming the copy that began at {}Z.{}", attempt_.began.substr(0, 19),
                                job_.destination.is_database() || !job_.options.follow
                                    ? ""
                                    : " If you have deleted any of its files, run it with --fresh instead."));
    }
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the daemon has not started
    setenv("SLUICE_KEEP_EXISTING_ROWS", job_.lacks_keep_rows_setting() && !attempt_.replaces ? "1" : "0", /*replace=*/1);
    CopyWatch watch(console_, job_, endpoints_.sink(), [this](CopyOutcome outcome) { return finish(std::move(outcome)); });
    if (must_truncate_) watch.hold_sink(attempt_.run, [this] { return truncate(); });
    move_.accompany(watch);
    watch.expect_rows(number_or_zero(attempt_.plan, "rows"));
    watch.run(endpoints_, shows_log);
  }

 private:
  static bool has_rows(const CopiedTable& table) { return table.rows > 0; }

  [[nodiscard]] bool loads_sql_table() const { return !job_.source.is_database() && job_.destination.is_sql(); }

  Result<void> plan() {
    SLUICE_TRY(const LoadPlan planned, survey_input(console_, job_, endpoints_, {{"name", job_.table}}));
    SLUICE_CHECK(adopt_plan(console_, job_.options, work_, planned, attempt_));
    return endpoints_.configure(attempt_);
  }

  // A followed copy has no other way to continue.
  [[nodiscard]] Result<void> check_repeats() const {
    if (!job_.repeats_rows()) return {};
    const std::string text = fmt::format("{} could store the last rows of an interrupted copy twice", job_.sink.plugin);
    if (!job_.options.follow)
      return fail(copy_failure("destination", "", "cannot resume, because " + text, "Delete the copied rows, then pass --fresh."));
    console_.warn("warning: " + text);
    return {};
  }

  static Result<void> check_targets_differ(const std::vector<CopiedTable>& tables) {
    std::map<std::string, std::string> sources;
    for (const CopiedTable& table : tables) {
      const auto [other, is_first] = sources.emplace(table.name, table.source);
      if (is_first) continue;
      return fail(copy_failure("destination", "",
                               fmt::format("{} and {} would both be copied to {}", other->second, table.source, table.name),
                               "Select one with --table, or set the sink's table or index to {topic} with --destination-option."));
    }
    return {};
  }

  // Whether the table's rows are still the attempt's. The offset is read last, because a killed process may yet commit.
  Result<bool> owns_table() {
    const bool shares_table = attempt_.appends || job_.options.follow;
    SLUICE_TRY(const std::vector<CopiedTable> tables, destination_tables(/*exact=*/!shares_table));
    SLUICE_TRY(const std::uint64_t committed, endpoints_.committed_records());
    return committed > 0 && (shares_table || tables.front().rows <= committed);
  }

  Result<void> truncate() {
    SLUICE_CHECK(endpoints_.empty_destination_tables());
    must_truncate_ = false;
    if (loads_sql_table()) SLUICE_CHECK(endpoints_.supersede_other_attempts());
    return work_.store(attempt_);
  }

  // s3_sink checks its directories by itself.
  Result<std::vector<CopiedTable>> destination_tables(bool exact) {
    if (!job_.destination.is_database()) return std::vector<CopiedTable>();
    return endpoints_.destination_tables(exact);
  }

  Result<bool> can_resume(const std::string& input, const std::vector<CopiedTable>& tables) {
    if (job_.options.finish) return true;
    if (job_.options.fresh || (job_.options.replace && !attempt_.replaces)) return false;
    const std::filesystem::path directory = job_.destination.path;
    const bool is_local = job_.destination.kind == CopyAddress::Kind::kLocal;
    const bool is_empty = job_.destination.is_database() ? std::ranges::none_of(tables, has_rows)
                                                         : is_local && !has_copied_files(directory) &&
                                                               !has_copied_files(directory / "_sluice" / attempt_.run / "staging/files");
    // The user may have removed what the attempt had copied. A change stream keeps its position, because its tables may really be empty.
    if (is_empty && !(job_.options.follow && job_.source.is_database())) return false;
    if (job_.options.replace && job_.repeats_rows() && !job_.options.follow) return false;
    if (input == attempt_.input && plan_options(job_.options) == attempt_.options)
      return loads_sql_table() ? owns_table() : Result<bool>(true);
    // Staged files have not been appended yet.
    if (!job_.options.append || (is_local && !has_appended_files(directory, attempt_.run, job_.table))) return false;
    return fail(copy_failure("source", "", "the input has changed since an incomplete copy appended some of its rows",
                             "Delete those rows at the destination, then pass --fresh."));
  }

  Result<void> check_existing_rows(const std::vector<CopiedTable>& tables, bool had_attempt) {
    std::vector<std::string> names;
    for (const CopiedTable& table : tables | std::views::filter(has_rows)) names.push_back(table.name);
    if (names.empty() && std::ranges::none_of(tables, &CopiedTable::exists)) return {};
    SLUICE_CHECK(endpoints_.check_databases_differ());
    if (names.empty() || job_.options.replace || job_.options.append || job_.options.upsert) return {};
    const std::size_t count = names.size();
    names.resize(std::min(count, kCopyTablesNamedMax));
    if (count > names.size()) names.push_back(fmt::format("and {} more", count - kCopyTablesNamedMax));
    Error error(CopyErrc::kNotEmpty, fmt::format("{} {} already {} rows; nothing was copied", count == 1 ? "table" : "tables",
                                                 fmt::join(names, ", "), count == 1 ? "has" : "have"));
    if (const auto unknown = std::ranges::find_if(tables, [](const CopiedTable& table) { return !table.uncounted.empty(); });
        unknown != tables.end())
      error = Error(CopyErrc::kNotEmpty,
                    fmt::format("table {} may already have rows: {}; nothing was copied", unknown->name, unknown->uncounted));
    if (!job_.can_replace()) error.with("hint", "Pass --append, or drop the table. This sink does not support --replace for this source.");
    if (had_attempt)
      error.with("note", "an earlier copy was incomplete, and is not resumed after --fresh or a change of its input or table");
    return fail(std::move(error));
  }

  Result<void> act_on_staged_files(const char* action) {
    if (job_.fills_directory_once()) SLUICE_CHECK(endpoints_.act(endpoints_.sink(), "destination", action, {}));
    return {};
  }

  // The destination's bookkeeping goes last: an attempt that has lost its offsets could write rows twice.
  Result<void> discard_attempt(bool drops_tables = false) {
    SLUICE_CHECK(work_.discard_attempt());
    if (const auto discarded = act_on_staged_files("discard_files"); !discarded)
      warnings_.push_back("cannot delete this copy's staged files in _sluice: " + discarded.error().message());
    const auto forgotten = job_.destination.is_sql() ? endpoints_.forget_attempt(drops_tables) : Result<void>();
    if (!forgotten) warnings_.push_back("cannot delete this copy's rows in sluice_offsets: " + forgotten.error().message());
    return {};
  }

  // Someone may have deleted rows between two runs, or changed a file during one.
  Result<void> check_complete(const CopyOutcome& outcome) {
    if (!job_.paths.empty() && input_digest(job_.paths).value_or("") != attempt_.input)
      return fail(copy_failure("source", "", "the input has changed during the copy", "Copy it again with --replace."));
    const std::string& key_field = job_.sink.declaration.url.key_field;
    const bool may_merge_rows = !key_field.empty() && !job_.source.is_database() && !attempt_.appends;
    if (!resumes_ && !may_merge_rows && !move_.has_schema()) return {};
    if (!job_.destination.is_database()) {
      SLUICE_TRY(const bool is_checked, endpoints_.check_files(outcome.rows));
      if (!is_checked) warnings_.emplace_back("the files were not checked, so any that were deleted during the copy are missing");
      return {};
    }
    SLUICE_TRY(const std::vector<CopiedTable> tables, destination_tables(/*exact=*/true));
    for (const CopiedTable& table : tables) {
      if (!table.uncounted.empty()) {
        warnings_.push_back(
            fmt::format("table {} was not counted, so rows that were deleted or replaced during the copy may be missing", table.name));
        continue;
      }
      const auto read = outcome.tables.find(table.source);
      const std::uint64_t copied = !job_.source.is_database() ? outcome.rows : read != outcome.tables.end() ? read->second : 0;
      if (table.rows == copied || (attempt_.appends && table.rows > copied)) continue;
      std::string hint = "The table was changed while the copy was interrupted.";
      if (may_merge_rows) hint = fmt::format("Several rows have the same {}, or the table was changed during the copy.", key_field);
      hint += job_.can_replace() ? " Copy it again with --fresh --replace." : " Drop it, and copy it again.";
      return fail(copy_failure("destination", "",
                               fmt::format("table {} has {}, but {} were copied", table.name, counted_noun(table.rows, "row"), copied),
                               hint));
    }
    return {};
  }

  Result<void> end_attempt() {
    move_.release(warnings_);
    return discard_attempt(/*drops_tables=*/!attempt_.move.is_null());
  }

  Result<void> settle(CopyOutcome& outcome) {
    if (move_.is_finished()) return end_attempt();
    if (job_.options.follow || outcome.failure) move_.restore_suspended(/*validates=*/outcome.is_caught_up, warnings_);
    if (job_.options.follow) return outcome.failure ? fail(*outcome.failure) : Result<void>();
    if (!outcome.failure) {
      if (const Result<void> counted = check_complete(outcome); !counted) {
        move_.restore_suspended(/*validates=*/false, warnings_);
        return counted;
      }
      SLUICE_CHECK(move_.complete(warnings_));
      SLUICE_CHECK(act_on_staged_files("publish_files"));
      SLUICE_CHECK(end_attempt());
      if (outcome.delivered > 0 || !job_.options.replace || job_.destination.is_database()) return {};
      return fail(copy_failure("source", "", "the input has no rows, so the destination's files were not replaced", ""));
    }
    if (must_truncate_) return fail(std::move(outcome.failure->with("note", "the table's rows are unchanged")));
    // Without the attempt, only the check for existing rows would prevent duplicates.
    if (outcome.has_ended && outcome.delivered == 0 && !resumes_ && !job_.options.append) {
      SLUICE_CHECK(discard_attempt());
    } else if (outcome.has_bad_input || (job_.options.replace && has_cause(*outcome.failure, "mirror.held"))) {
      // The next run starts over, so that it reads corrected rows.
      attempt_.input = kMalformedCopyInput;
      SLUICE_CHECK(work_.store(attempt_));
    }
    if (value_field(boost::json::parse(endpoints_.sink().plugin_config_json), "staged") == true)
      return fail(std::move(outcome.failure->with("note", "the destination still has its old files")));
    if (job_.source.is_database() && has_cause(*outcome.failure, "mirror.held"))
      outcome.failure->with("note", "after correcting a row at the source, add --replace, which reads the tables again");
    return fail(std::move(outcome.failure->with("copied", counted_noun(outcome.delivered, job_.source.is_database() ? "record" : "row"))));
  }

  void add_follow_warnings(bool is_caught_up) {
    if (!is_caught_up && !job_.options.finish)
      warnings_.emplace_back("the copy has not caught up with the source, so rows at the destination may be missing or outdated");
    if (job_.source.kind != CopyAddress::Kind::kPostgres) return;
    if (move_.has_schema() || job_.options.finish) {
      warnings_.push_back(
          fmt::format("the replication slot {} keeps the source's WAL until --finish has succeeded. "
                      "Drop it and the publication of that name only to abandon the copy.",
                      attempt_.slot));
    } else if (is_caught_up) {
      warnings_.push_back(
          fmt::format("the replication slot keeps the source's WAL until you resume. To stop for good, run there: "
                      "SELECT pg_drop_replication_slot('{0}'); DROP PUBLICATION {0};",
                      attempt_.slot));
    } else {
      warnings_.push_back(
          fmt::format("the replication slot {} keeps the source's WAL until you resume. "
                      "Drop it and the publication of that name only to abandon the incomplete copy.",
                      attempt_.slot));
    }
  }

  ExitCode finish(CopyOutcome outcome) {
    const Result<void> settled = settle(outcome);
    work_.remove_if_unused();
    if (job_.follows_database() && !move_.is_finished()) add_follow_warnings(settled && outcome.is_caught_up);
    if (settled) warnings_.insert(warnings_.begin(), outcome.warnings.begin(), outcome.warnings.end());
    for (const std::string& warning : console_.json() ? std::vector<std::string>() : warnings_) console_.warn("warning: " + warning);
    if (!settled) return console_.report(settled.error());
    print_summary(outcome);
    return ExitCode::kOk;
  }

  void print_summary(const CopyOutcome& outcome) const {
    const std::string table = job_.schema.empty() ? job_.table : job_.schema + "." + job_.table;
    boost::json::object tables;
    for (const auto& [name, rows] : outcome.tables) tables[name] = rows;
    if (!job_.source.is_database()) tables[table] = outcome.rows;
    const std::string& destination = job_.destination.shown;
    std::string text = fmt::format("Copied {} to {} in {}.", counted_noun(outcome.rows, "row"), table, destination);
    if (move_.is_finished()) {
      text = fmt::format("Finished the copy to {}.", destination);
    } else if (job_.options.follow) {
      text = fmt::format("Stopped after {}. Run the same command again to resume{}.", counted_noun(outcome.delivered, "record"),
                         job_.options.with_schema ? ", or with --finish to end the move" : "");
      if (outcome.is_caught_up) text += " The destination has every change that was committed before you stopped the copy.";
    } else if (job_.source.is_database()) {
      text = fmt::format("Copied {} of {} to {}.", counted_noun(outcome.rows, "row"), counted_noun(tables.size(), "table"), destination);
    } else if (outcome.rows == 0) {
      text = "The input has no rows, so no table was created.";
    }
    boost::json::object result{{"rows", outcome.rows},
                               {"tables", tables},
                               {"resumed", resumes_},
                               {"seconds", std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count()},
                               {"warnings", boost::json::value_from(warnings_)}};
    if (!attempt_.plan.is_null()) result["plan"] = attempt_.plan;
    if (job_.follows_database()) result["caught_up"] = outcome.is_caught_up || move_.is_finished();
    result.insert(move_.result().json.begin(), move_.result().json.end());
    console_.print_result(result, printable(text) + "\n" + move_.result().text);
  }

  const Console& console_;
  const CopyJob& job_;
  const WorkDirectory& work_;
  CopyEndpoints endpoints_;
  CopyAttempt attempt_;
  CopyMove move_;
  bool resumes_ = false;
  bool must_truncate_ = false;
  std::vector<std::string> warnings_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace

Result<ExitCode> run_copy(const Console& console, const CopyOptions& options) {
  const config::Environment environment = config::process_environment();
  Result<CopyJob> job = make_copy_job(options, environment);
  Result<void> usable = job ? check_move_options(*job) : Result<void>(fail(job.error()));
  if (usable) usable = check_load_options(*job);
  if (!usable) {
    console.report(usable.error());
    return ExitCode::kUsage;
  }
  if (!options.save.empty()) return save_copy_job(console, *job);
  for (const auto& [variable, secret] : job->secrets) setenv(variable.c_str(), secret.c_str(), /*replace=*/1);
  // A service's settings, such as its data directory, must not redirect the copy.
  for (const auto& [name, value] : environment) {
    if (name.starts_with("SLUICE__") && (name != "SLUICE__LOG__LEVEL" || value == "error")) unsetenv(name.c_str());
  }
  const auto work = WorkDirectory::open(job->key(), environment);
  if (!work) {
    const ExitCode code = console.report(work.error());
    return work.error().is(CopyErrc::kRunning) ? ExitCode::kLocked : code;
  }
  if (const auto spooled = job->source.is_spooled ? spool_input(console, **work, *job) : Result<void>(); !spooled) {
    (*work)->remove_if_unused();
    return fail(spooled.error());
  }
  CopyRun run(console, *job, **work);
  LoadRun load(console, *job, **work, run.endpoints());
  ExportRun one_file(console, *job, **work, run.endpoints());
  LoadRun::Next next = options.dry_run ? LoadRun::Next::kExit : LoadRun::Next::kDeclined;
  const Result<void> prepared = run_with_signals_blocked([&]() -> Result<void> {
    if (options.dry_run) return load.show_plan();
    if (!job->file_format.empty()) return one_file.prepare();
    if (!job->is_sql_load()) return run.prepare();
    SLUICE_TRY(const bool resumes, run.resume_unstaged());
    if (resumes) return {};
    SLUICE_TRY(next, load.prepare());
    return next == LoadRun::Next::kDeclined ? run.prepare() : Result<void>();
  });
  if (!prepared || next == LoadRun::Next::kExit) {
    (*work)->remove_if_unused();
    return prepared ? Result<ExitCode>(ExitCode::kOk) : fail(prepared.error());
  }
  if (run.has_only_cleanup()) return run.clean_up();
  const bool shows_log = environment.contains("SLUICE__LOG__LEVEL");
  if (!job->file_format.empty()) one_file.run(shows_log);
  if (next == LoadRun::Next::kRun) load.run(shows_log);
  run.run(shows_log);
}

}  // namespace sluice::app
