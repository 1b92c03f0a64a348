// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/table_loads.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <future>

#include <pthread.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/app/commands/copy/child_copy.hpp"
#include "runtime/app/commands/copy/described_table.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/input_files.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr const char* kAssignedTableVariable = "SLUICE_COPY_TABLE";
constexpr const char* kTableBadRowsFile = "bad-rows.jsonl";
constexpr std::uint64_t kTableFileBytesMax = 256U << 20U;

// A child has its own process group, so it does not get the terminal's signals.
struct ForwardedStop {
  static inline std::atomic<pid_t> child = 0;
  static inline std::atomic<bool> is_requested = false;

  static void handle(int /*signal*/) {
    is_requested = true;
    if (const pid_t target = child; target > 0) ::kill(target, SIGTERM);
  }
};

// Runs a step of the sink on a thread that takes no signals, and cancels it if the command is stopped.
void run_group_step(const std::function<void(const std::stop_token&)>& step) {
  std::stop_source stop;
  std::future<void> done = std::async(std::launch::async, [&] {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGPIPE}) sigaddset(&signals, signal);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    step(stop.get_token());
  });
  while (done.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready) {
    if (ForwardedStop::is_requested) stop.request_stop();
  }
  done.get();
}

std::optional<std::string> own_schema_of(const CopyJob& job) {
  return job.given_sink.contains("schema") ? std::nullopt : std::optional(job.schema);
}

}  // namespace

Result<CopyJob> TableLoads::job_of(const Load& load) const {
  return make_copy_job(options_for_table(job_.options, load.table), config::process_environment());
}

Result<bool> TableLoads::destination_has_rows(const Load& load) const {
  CopyOptions options = options_for_table(job_.options, load.table);
  options.append = options.replace = options.upsert = options.new_files = false;
  SLUICE_TRY(CopyJob job, make_copy_job(options, config::process_environment()));
  std::error_code ignored;
  if (job.destination.kind == CopyAddress::Kind::kS3) return true;
  if (!job.destination.is_database()) return fs::exists(fs::path(job.destination.path) / job.table, ignored);
  job.input.is_named_by_file = load.table.is_named_by_file;
  SLUICE_TRY(const DescribedTable described, describe_table(console_, std::move(job), work_));
  return !described.may_fill;
}

Result<void> TableLoads::sort_parents_first() {
  std::vector<PendingLoad> tables(loads_.size());
  std::vector<PendingLoad*> listed;
  for (const Load& load : loads_) {
    SLUICE_TRY(CopyJob job, job_of(load));
    PendingLoad& table = tables[listed.size()];
    listed.push_back(&table);
    table = {.schema = own_schema_of(job), .table = job.table, .is_named = !load.table.is_named_by_file};
    if (!group_) group_ = std::make_unique<TableGroup>(std::move(job), work_);
  }
  SLUICE_CHECK(group_->configure());
  SLUICE_TRY(const std::vector<OrderedTable> order, group_->order(listed));
  std::vector<std::size_t> places(loads_.size());
  for (std::size_t i = 0; i < order.size(); ++i) places.at(order[i].position) = i;
  std::vector<Load> sorted;
  for (const OrderedTable& table : order) {
    Load& load = sorted.emplace_back(std::move(loads_[table.position]));
    for (const std::size_t parent : table.parents) load.parents.push_back(places.at(parent));
  }
  loads_ = std::move(sorted);
  return {};
}

Result<void> TableLoads::read_output(Load& load) const {
  load.printed = ChildCopy::output_in(load.directory);
  load.pending = parsed_as<std::optional<PendingLoad>>(value_field(value_field(load.printed, "result"), kPendingLoadMember));
  if (!load.pending) return {};
  load.printed.at("result").as_object().erase(kPendingLoadMember);
  SLUICE_TRY(const CopyJob job, job_of(load));
  load.pending->schema = own_schema_of(job);
  return {};
}

Result<void> TableLoads::prepare(InputTables tables) {
  const CopyOptions& options = job_.options;
  const fs::path root = work_.path() / "tables";
  std::error_code error;
  if (tables.several.empty() && !fs::exists(root, error)) return {};
  // A replace or an upsert is repeated, because the table may have changed since.
  if (tables.several.empty() || options.fresh || options.replace || options.upsert || options.dry_run || selects_files(options)) {
    SLUICE_CHECK(work_.discard_attempt());
    fs::remove_all(root, error);
  }
  report_ = std::move(tables.report);
  const bool is_group = job_.is_sql_load() && !options.dry_run;
  for (InputTable& table : tables.several) {
    SLUICE_TRY(const std::string digest,
               job_.paths.empty() || selects_files(options) ? Result<std::string>("") : input_digest(paths_of_table(table)));
    std::string identity = digest + json::serialize(json::value(table.name));
    for (const InputFile& file : table.files) identity += json::serialize(json::array{file.name, file.size});
    Load& load = loads_.emplace_back(Load{std::move(table), root / fmt::format("{:016x}", xxh3_64(as_bytes(identity)))});
    SLUICE_CHECK(read_output(load));
    // Asking about the first table also reports an unreachable destination once, and not for each table.
    if (load.is_loaded() || (loads_.size() == 1 && !is_group)) {
      SLUICE_TRY(const bool has_rows, destination_has_rows(load));
      load.is_earlier = has_rows && load.is_loaded();
    }
    if (load.is_earlier) continue;
    load.printed = nullptr;
    load.pending.reset();
  }
  if (loads_.empty() || options.dry_run) return {};
  if (is_group) SLUICE_CHECK(sort_parents_first());
  if (!fs::create_directory(root, error) && error) return fail(errno_error(error.value(), "cannot create " + root.string()));
  // The attempt keeps the directory. With `load`, it expires as that of an ordinary load does.
  return work_.store({.run = random_copy_name("copy_tables_"), .input = "tables", .load = StagedLoad()});
}

// A running --follow must not hold back all tables for one.
bool TableLoads::continues_after_failure() const {
  return !group_ || job_.options.round == kLaterRound;
}

Result<void> TableLoads::run_child(Load& load) const {
  std::error_code reported_below;
  fs::create_directories(load.directory, reported_below);
  const fs::path list_file = load.directory / "list.json";
  SLUICE_CHECK(files::write_atomically(list_file, json::serialize(as_json(load.table)), 0600));
  fs::remove(load.directory / kUnpublishedParentFile, reported_below);
  if (std::ranges::any_of(load.parents, [&](std::size_t parent) { return loads_[parent].awaits_publication(); }))
    SLUICE_CHECK(files::write_atomically(load.directory / kUnpublishedParentFile, "", 0600));
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread is at work
  setenv(kAssignedTableVariable, list_file.c_str(), /*replace=*/1);
  std::fflush(stdout);
  SLUICE_TRY(const ChildCopy child, ChildCopy::start(own_copy_arguments(), load.directory, console_.json()));
  ForwardedStop::child = child.id();
  if (!ForwardedStop::is_requested) child.await();
  ForwardedStop::child = 0;
  const siginfo_t exit = child.finish();
  SLUICE_CHECK(read_output(load));
  // Without --json, the user has seen the child's own error.
  const bool has_news = exit.si_code == CLD_EXITED ? console_.json() : !ForwardedStop::is_requested;
  if (load.printed.is_null() && has_news) load.error = child.error(exit).message();
  return {};
}

Result<bool> TableLoads::load_table(Load& load) {
  SLUICE_CHECK(run_child(load));
  if (load.pending && load.pending->is_direct) {
    load.printed = nullptr;
    load.pending.reset();
    SLUICE_CHECK(publish_pending());
    const auto is_unpublished = [&](std::size_t parent) { return loads_[parent].awaits_publication(); };
    if (std::ranges::any_of(load.parents, is_unpublished) || ForwardedStop::is_requested) return false;
    SLUICE_CHECK(run_child(load));
  }
  if (load.printed.is_null() && group_ && has_attempt(load)) may_resume_ = true;
  return !load.printed.is_null();
}

Result<void> TableLoads::publish_pending() {
  std::vector<Load*> loads;
  std::vector<PendingLoad*> pending;
  for (Load& load : loads_) {
    if (!load.pending || load.pending->is_published) continue;
    loads.push_back(&load);
    pending.push_back(&*load.pending);
  }
  if (loads.empty() || ForwardedStop::is_requested) return {};
  run_group_step([&](const std::stop_token& stop) { failures_ = group_->publish(pending, continues_after_failure(), stop); });
  may_resume_ = may_resume_ || !std::ranges::all_of(failures_, &TableGroup::Failure::is_refusal);
  // The staging tables show the publication until this record replaces them.
  for (std::size_t i = 0; i < loads.size(); ++i) {
    if (!pending[i]->is_published) continue;
    json::value output = loads[i]->printed;
    output.at("result").as_object()[kPendingLoadMember] = as_json(*pending[i]);
    SLUICE_CHECK(ChildCopy::replace_output(loads[i]->directory, output));
  }
  return {};
}

bool TableLoads::withhold_empty_input() {
  const auto is_empty = [](const Load& load) { return !load.printed.is_null() && number_or_zero(load.printed.at("result"), "rows") == 0; };
  const auto replaces_rows = [](const Load& load) { return load.pending && !load.pending->is_published && load.pending->replaces_rows; };
  if (!std::ranges::all_of(loads_, is_empty) || std::ranges::none_of(loads_, replaces_rows)) return false;
  if (job_.options.round.empty())
    failures_.push_back({.error = copy_failure("source", "", "the input has no rows", ""), .is_refusal = true});
  return true;
}

void TableLoads::forget_pending() {
  const bool keeps_staged = may_resume_ || ForwardedStop::is_requested;
  std::vector<PendingLoad*> finished;
  for (Load& load : loads_) {
    if (load.pending && (load.pending->is_published || !keeps_staged)) finished.push_back(&*load.pending);
  }
  if (finished.empty()) return;
  run_group_step([&](const std::stop_token& /*stop*/) {
    if (const Result<void> forgotten = group_->forget(finished); !forgotten)
      warnings_.push_back("cannot drop this copy's tables sluice_load_*: " + forgotten.error().message());
  });
  for (const std::string& warning : console_.json() ? std::vector<std::string>() : warnings_) console_.warn("warning: " + warning);
}

bool TableLoads::has_attempt(const Load& load) const {
  const Result<CopyJob> job = job_of(load);
  return job && work_.has_neighbour_attempt(job->key());
}

void TableLoads::show_loaded() {
  for (Load& load : loads_) {
    if (console_.json() || !load.is_loaded() || std::exchange(load.is_shown, true)) continue;
    std::string_view text = load.printed.at("text").as_string();
    if (constexpr std::string_view kLast = "Nothing was copied.\n"; job_.options.dry_run && text.ends_with(kLast))
      text.remove_suffix(kLast.size());
    const std::string files = listed_names(shown_files_of(load.table));
    console_.print(job_.options.dry_run ? std::string(text)
                                        : fmt::format("{}{}: {}", printable(files), load.is_earlier ? ", in an earlier run" : "", text));
  }
}

// Each child has overwritten the file, and kept a copy.
Result<void> TableLoads::collect_bad_rows() const {
  const fs::path& path = job_.options.bad_rows;
  std::error_code ignored;
  if (selects_files(job_.options)) return {};  // each child has added to it
  if (path.empty() || job_.options.dry_run || (fs::exists(path, ignored) && !fs::is_regular_file(path, ignored))) return {};
  std::ofstream all(path);
  for (const Load& load : loads_) {
    std::ifstream own(load.is_loaded() ? load.directory / kTableBadRowsFile : fs::path());
    for (std::string line; std::getline(own, line) && line.ends_with('}');)
      all << std::string_view(line).substr(0, line.size() - 1) << R"(,"table":)" << json::serialize(json::value(load.table.name)) << "}\n";
  }
  return all.flush() ? Result<void>() : fail(errno_error(errno, "cannot write " + path.string()));
}

Error TableLoads::failure() const {
  std::vector<std::string> missing;
  for (const Load& load : loads_) {
    if (!load.is_loaded()) missing.push_back(load.table.name);
  }
  const char* const outcome = job_.options.dry_run ? "cannot be loaded" : missing.size() == 1 ? "was not loaded" : "were not loaded";
  Error error(ForwardedStop::is_requested ? CopyErrc::kInterrupted : CopyErrc::kFailed,
              fmt::format("{} of {} tables {}: {}", missing.size(), loads_.size(), outcome, listed_names(missing)));
  for (const Load& load : loads_) {
    if (!load.error.empty()) error.with("table " + printable(load.table.name), load.error);
  }
  for (const TableGroup::Failure& failure : failures_) {
    const auto culprit = std::ranges::find_if(loads_, [&](const Load& load) { return load.pending && &*load.pending == failure.load; });
    error.with(culprit == loads_.end() ? "reason" : "table " + printable(culprit->table.name), failure.error.message());
    for (const auto& [key, value] : failure.error.context()) error.with(key, value);
  }
  if (std::ranges::any_of(failures_, &TableGroup::Failure::is_outcome_unknown)) {
    error.with("note", "each table has all of its new rows or none; run the same command again");
  } else if (missing.size() < loads_.size() && !job_.options.dry_run) {
    error.with("note", "the other tables are complete, and the same command does not add their rows again");
  } else if (group_) {
    error.with("note", "the rows of all tables are unchanged");
  }
  return error;
}

void TableLoads::print_summary() const {
  json::object results;
  json::object tables;
  json::array warnings(warnings_.begin(), warnings_.end());
  std::uint64_t rows = 0;
  std::uint64_t bad_rows = 0;
  bool is_resumed = false;
  for (const Load& load : loads_) {
    const json::value& result = load.printed.at("result");
    results[load.table.name] = result;
    if (const json::value& own = value_field(result, "tables"); own.is_object())
      tables.insert(own.get_object().begin(), own.get_object().end());
    warnings.insert(warnings.end(), array_field(result, "warnings").begin(), array_field(result, "warnings").end());
    rows += number_or_zero(result, "rows");
    bad_rows += number_or_zero(result, "bad_rows");
    is_resumed = is_resumed || load.is_earlier || value_field(result, "resumed") == true;
  }
  if (job_.options.dry_run)
    return console_.print_result(json::object{{"dry_run", true}, {"input", report_.to_json()}, {"loads", results}},
                                 "Nothing was copied.\n");
  json::object summary{
      {"rows", rows},          {"tables", tables},
      {"resumed", is_resumed}, {"seconds", std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count()},
      {"warnings", warnings},  {"input", report_.to_json()},
      {"loads", results}};
  if (!job_.options.bad_rows.empty()) summary["bad_rows"] = bad_rows;
  console_.print_result(summary, fmt::format("{}Copied {} of {} to {}.\n", report_.skipped_text(), counted_noun(rows, "row"),
                                             counted_noun(loads_.size(), "table"), printable(job_.destination.shown)));
}

Result<ExitCode> TableLoads::run() {
  struct sigaction forward{};
  forward.sa_handler = ForwardedStop::handle;
  forward.sa_flags = SA_RESTART;
  for (const int signal : {SIGINT, SIGTERM}) sigaction(signal, &forward, nullptr);
  bool is_complete = true;
  for (Load& load : loads_) {
    if (!load.is_earlier && !ForwardedStop::is_requested && (is_complete || continues_after_failure())) {
      SLUICE_TRY(const bool has_succeeded, load_table(load));
      is_complete = is_complete && has_succeeded;
    }
    show_loaded();
  }
  const bool is_withheld = is_complete && withhold_empty_input();
  if (!is_withheld && (is_complete || continues_after_failure())) SLUICE_CHECK(publish_pending());
  forget_pending();
  // A replacing round waits for the first rows.
  if (is_withheld && failures_.empty()) {
    for (Load& load : loads_) load.pending.reset();
  }
  show_loaded();
  SLUICE_CHECK(collect_bad_rows());
  const bool has_all = std::ranges::all_of(loads_, &Load::is_loaded);
  if (has_all) print_summary();
  std::fflush(stdout);
  // A table resumes only with the files that are unpacked in this directory.
  const auto needs_directory = [&](const Load& load) { return load.is_loaded() || (group_ && has_attempt(load)); };
  if (has_all || (!ForwardedStop::is_requested && std::ranges::none_of(loads_, needs_directory))) SLUICE_CHECK(work_.discard_attempt());
  return has_all ? Result<ExitCode>(ExitCode::kOk) : fail(failure());
}

Result<AssignedTable> take_assigned_table() {
  // NOLINTBEGIN(concurrency-mt-unsafe): no other thread exists yet
  const char* const variable = std::getenv(kAssignedTableVariable);
  if (variable == nullptr) return AssignedTable();
  boost::system::error_code invalid;
  const json::value table = json::parse(files::read(variable, kTableFileBytesMax).value_or(""), invalid);
  AssignedTable assigned{parsed_as<InputTable>(table), variable};
  unsetenv(kAssignedTableVariable);
  // NOLINTEND(concurrency-mt-unsafe)
  if (table.is_object()) return assigned;
  return fail(Errc::kInvalidArgument, fmt::format("cannot read {}, which {} names", assigned.list_file.string(), kAssignedTableVariable));
}

void print_copy_result(const Console& console, const CopyJob& job, json::object result, std::string_view text) {
  if (!job.input.report.tables.empty()) result["input"] = job.input.report.to_json();
  if (job.input.directory.empty()) return console.print_result(result, text);
  std::error_code error;
  const fs::path kept = job.input.directory / kTableBadRowsFile;
  fs::remove(kept, error);
  if (number_or_zero(result, "bad_rows") > 0 && fs::is_regular_file(job.options.bad_rows, error) &&
      !fs::copy_file(job.options.bad_rows, kept, error))
    result["warnings"].as_array().emplace_back(fmt::format("cannot keep the bad rows of {}: {}", job.table, error.message()));
  console.print(json::serialize(json::object{{"result", std::move(result)}, {"text", text}}));
}

}  // namespace sluice::app
