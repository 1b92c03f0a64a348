// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/load_loop.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>
#include <map>
#include <set>
#include <utility>

#include <pthread.h>

#include <fmt/format.h>
#include <boost/json.hpp>

#include <sluice/duration.hpp>

#include "core/base/clock.hpp"
#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/app/commands/copy/child_copy.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/load_options.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kRoundVariable = "SLUICE_COPY_ROUND";
constexpr std::chrono::milliseconds kLocalListingPause{500};
constexpr std::chrono::seconds kBucketListingPause{30};
// A round that has failed or left something is repeated after a pause that doubles, even if the input stays the same.
constexpr std::chrono::seconds kRoundPauseMin{1};
constexpr std::chrono::seconds kRoundPauseMax{30};
constexpr std::chrono::seconds kRoundStopLimit{5};
constexpr int kFirstRoundTriesMax = 3;

// Blocks the signals that stop the command, also for the threads that start meanwhile.
class StopSignals {
 public:
  StopSignals() {
    sigemptyset(&signals_);
    for (const int signal : {SIGTERM, SIGINT}) sigaddset(&signals_, signal);
    sigset_t blocked = signals_;
    for (const int signal : {SIGHUP, SIGPIPE}) sigaddset(&blocked, signal);
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
  }
  ~StopSignals() {
    if (count_ == 0) pthread_sigmask(SIG_SETMASK, &before_, nullptr);
  }
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

  [[nodiscard]] bool has_come() const { return count_ > 0; }

  // Ends early at a signal.
  void wait_for(std::chrono::nanoseconds pause) {
    const timespec timeout{.tv_sec = pause.count() / 1'000'000'000, .tv_nsec = pause.count() % 1'000'000'000};
    if (sigtimedwait(&signals_, nullptr, &timeout) > 0 && count_++ == 0) first_at_ = std::chrono::steady_clock::now();
  }

  // Runs `work` on a thread, and stops it `grace` after the first signal, or at the second.
  Result<json::value> run(std::chrono::seconds grace, const std::function<Result<json::value>(const std::stop_token&)>& work) {
    std::stop_source stop;
    auto result = std::async(std::launch::async, work, stop.get_token());
    while (result.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready) {
      wait_for({});
      if (count_ > 1 || (count_ == 1 && std::chrono::steady_clock::now() >= first_at_ + grace)) stop.request_stop();
    }
    return result.get();
  }

 private:
  sigset_t signals_{};
  sigset_t before_{};
  int count_ = 0;
  std::chrono::steady_clock::time_point first_at_;
};

class LoadLoop {
 public:
  LoadLoop(const Console& console, const CopyJob& job, const WorkDirectory& work, const std::optional<CopyAttempt>& earlier)
      : console_(console),
        job_(job),
        work_(work),
        endpoints_(job, work),
        resumes_(earlier.has_value()),
        attempt_(earlier.value_or(CopyAttempt{.run = random_copy_name("copy_loop_"),
                                              .slot = work.slot_name(),
                                              .began = format_rfc3339(system_clock().wall()),
                                              .is_loop = true,
                                              .edition = job.request.edition})),
        round_(job.options.replace && !resumes_ ? kReplacingRound : kFirstRound) {}

  Result<std::optional<ExitCode>> run() {
    SLUICE_CHECK(endpoints_.configure(attempt_));
    if (resumes_ && !console_.json()) console_.warn(fmt::format("Resuming the copy that began at {}Z.", attempt_.began.substr(0, 19)));
    std::optional<json::value> loaded;
    auto pause = kRoundPauseMin;
    for (Steady::time_point due; !signals_.has_come();) {
      const Steady::time_point began = Steady::now();
      const json::value listing = list();
      // A large directory must not keep a processor busy.
      auto rest = std::max<std::chrono::nanoseconds>(listing_pause(), (Steady::now() - began) * 10);
      if ((listing != loaded || began >= due) && !signals_.has_come()) {
        pause = listing != std::exchange(loaded, listing) ? kRoundPauseMin : std::min(pause * 2, kRoundPauseMax);
        const Result<json::value> result = load();
        if (!result && signals_.has_come()) break;
        if (!result && !has_succeeded_ && must_stream(result.error())) return std::nullopt;
        if (!result && !has_succeeded_ && !may_try_again(result.error(), listing)) return fail(result.error());
        SLUICE_TRY(const bool is_complete, conclude(result));
        due = is_complete ? Steady::time_point::max() : Steady::now() + pause;
        if (!result) rest = std::max<std::chrono::nanoseconds>(rest, Steady::now() - began);
      }
      if (!signals_.has_come()) signals_.wait_for(rest);
    }
    if (failure_) return fail(*failure_);
    print_summary();
    return ExitCode::kOk;
  }

 private:
  using Steady = std::chrono::steady_clock;

  [[nodiscard]] std::chrono::nanoseconds listing_pause() const {
    if (!job_.paths.empty()) return kLocalListingPause;
    return parse_duration(text_field(job_.request.source.plugin_config, "scan_interval")).value_or(kBucketListingPause);
  }

  // It changes whenever a file does. After an error it is null, and the round reports the error.
  json::value list() {
    const auto ask = [this](const std::stop_token& stop) {
      return endpoints_.act(endpoints_.source(), "source", "survey", {{"lists_versions", true}}, stop);
    };
    const json::value listing = signals_.run({}, ask).value_or(nullptr);
    show_skipped(array_field(listing, "uploads"));
    return value_field(listing, "digest");
  }

  Result<json::value> load() {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread is at work
    setenv(kRoundVariable, round_.c_str(), /*replace=*/1);
    return signals_.run(kRoundStopLimit,
                        [this](const std::stop_token& stop) { return run_child_copy(own_copy_arguments(), work_.path(), stop); });
  }

  // Earlier releases have streamed such a copy, and it needs none of a load's options.
  [[nodiscard]] bool must_stream(const Error& error) const {
    if (resumes_ || !plan_options(job_.options).empty()) return false;
    if (!has_cause(error, kNoLedgerCause)) return has_cause(error, kNoColumnsCause);
    if (!console_.json()) console_.warn("This user may not use the table sluice_load_files, so the rows are streamed without a plan.");
    return true;
  }

  // The child of a killed command may still be ending, or a file may have been half written.
  [[nodiscard]] bool may_try_again(const Error& error, const json::value& listing) {
    if (error.is(CopyErrc::kRunning)) return true;
    return !error.is(CopyErrc::kNotEmpty) && ++first_tries_ < kFirstRoundTriesMax && list() != listing;
  }

  // Returns whether the round has left nothing for later.
  Result<bool> conclude(const Result<json::value>& result) {
    if (!result) {
      show_problems({result.error()});
      return false;
    }
    show_skipped(array_field(value_field(*result, "input"), "skipped"));
    std::vector<Error> problems;
    bool waits = false;
    bool has_empty_load = number_or_zero(*result, "rows") == 0;
    const json::value& several = value_field(*result, "loads");
    for (const auto& each : several.is_object() ? several.get_object() : json::object{{"", *result}}) {
      show_load(each.value());
      const bool has_rest = value_field(each.value(), "waits") == true;
      waits = waits || has_rest;
      if (number_or_zero(each.value(), "rows") == 0 && (has_rest || !array_field(each.value(), "held").empty())) has_empty_load = true;
      for (const json::value& held : array_field(each.value(), "held"))
        problems.push_back(survey_failure(options_for_round(job_.options, round_), parsed_as<SurveyProblem>(held)));
    }
    show_problems(problems);
    // A replace is due until every table has rows.
    const bool is_pending = round_ == kReplacingRound && has_empty_load;
    has_succeeded_ = true;
    if (!is_pending && std::exchange(round_, kLaterRound) != kLaterRound && !resumes_) {
      attempt_.replaces = job_.options.replace;
      SLUICE_CHECK(work_.store(attempt_));
    }
    return !waits && problems.empty();
  }

  // Names each file once. A listing and a round may give it different directories.
  void show_skipped(const json::array& files) {
    for (const json::value& file : files) {
      const std::string name = text_field(file, "file");
      const std::string reason = text_field(file, "reason");
      if (shown_notes_.insert(name.substr(name.rfind('/') + 1) + reason).second && !console_.json())
        console_.warn(printable(fmt::format("Skipped {}: {}.", name, in_command_terms(reason))));
    }
  }

  void show_load(const json::value& load) {
    for (const json::value& warning : array_field(load, "warnings")) console_.warn("warning: " + std::string(warning.as_string()));
    bad_rows_ += number_or_zero(load, "bad_rows");
    rows_ += number_or_zero(load, "rows");
    for (const auto& table : value_field(load, "tables").as_object())
      tables_[table.key()] = number_or_zero(tables_, table.key()) + number_or_zero(load, "rows");
    for (const json::value& file : console_.json() ? json::array() : array_field(load, "emptied_files"))
      console_.warn(printable(fmt::format("Deleted the rows of {}, which now has none.", std::string_view(file.as_string()))));
    if (console_.json() || number_or_zero(load, "rows") + number_or_zero(load, "bad_rows") == 0) return;
    // Each round repeats the notes on the layout.
    const json::value& plan = value_field(load, "plan");
    const auto show_once = [&](const std::string& text) {
      if (shown_notes_.insert(text).second) console_.warn(text);
    };
    for (const json::value& note : array_field(plan, "notes")) show_once(std::string(note.as_string()));
    for (const json::value& column : array_field(plan, "columns")) {
      if (value_field(column, "is_new") != true || value_field(column, "name").is_null()) continue;
      const std::string note = text_field(column, "note");
      show_once(fmt::format("Column {}.{} is {}{}{}.", text_field(plan, "table"), text_field(column, "name"), text_field(column, "type"),
                            note.empty() ? "" : ": ", note));
    }
    const std::uint64_t bad_rows = number_or_zero(load, "bad_rows");
    console_.warn(fmt::format("Copied {} to {}{}.", counted_noun(number_or_zero(load, "rows"), "row"), text_field(plan, "table"),
                              bad_rows == 0 ? "" : fmt::format(", and set {} aside", counted_noun(bad_rows, "bad row"))));
  }

  // A file that is still being written looks faulty for a moment, so only a problem of two rounds in a row is an error.
  void show_problems(const std::vector<Error>& problems) {
    const bool had_failure = std::exchange(failure_, std::nullopt).has_value();
    std::map<std::string, int> rounds;
    for (const Error& problem : problems) {
      // A text can contain a count that keeps changing.
      std::string identity = problem.message();
      std::erase_if(identity, [](char c) { return c >= '0' && c <= '9'; });
      const int count = rounds[identity] = problem_rounds_[identity] + 1;
      if (count == 2) console_.report(problem);
      if (count >= 2 && !failure_) failure_ = problem;
    }
    problem_rounds_ = std::move(rounds);
    if (failure_ && !had_failure && !console_.json()) console_.warn("The copy keeps running while you fix this. Ctrl-C stops it.");
  }

  void print_summary() const {
    json::object result{{"rows", rows_},
                        {"tables", tables_},
                        {"resumed", resumes_},
                        {"seconds", std::chrono::duration<double>(Steady::now() - began_).count()},
                        {"warnings", json::array()}};
    if (!job_.options.bad_rows.empty()) result["bad_rows"] = bad_rows_;
    console_.print_result(result, fmt::format("Stopped after {}. Run the same command again to resume.\n", counted_noun(rows_, "row")));
  }

  const Console& console_;
  const CopyJob& job_;
  const WorkDirectory& work_;
  StopSignals signals_;
  CopyEndpoints endpoints_;
  bool resumes_;
  CopyAttempt attempt_;
  std::string round_;
  bool has_succeeded_ = false;
  int first_tries_ = 0;
  std::map<std::string, int> problem_rounds_;
  std::optional<Error> failure_;  // that is showing
  std::set<std::string> shown_notes_;
  json::object tables_;
  std::uint64_t rows_ = 0;
  std::uint64_t bad_rows_ = 0;
  Steady::time_point began_ = Steady::now();
};

}  // namespace

std::string assigned_round(const CopyJob& job, const config::Environment& environment) {
  if (!follows_by_loads(job) || !job.options.save.empty()) return "";
  if (job.options.dry_run) return job.options.replace ? kReplacingRound : kFirstRound;
  const auto round = environment.find(kRoundVariable);
  return round == environment.end() ? "" : round->second;
}

CopyOptions options_for_round(CopyOptions options, const std::string& round) {
  options.round = round;
  options.follow = false;
  options.replace = round == kReplacingRound;
  options.new_files = !options.replace;
  options.fresh = options.fresh && round != kLaterRound;
  return options;
}

Result<std::optional<ExitCode>> run_load_loop(const Console& console, const CopyJob& job, const WorkDirectory& work) {
  const CopyOptions& options = job.options;
  SLUICE_TRY(std::optional<CopyAttempt> earlier, work.attempt());
  if (earlier && (options.fresh || (options.replace && !earlier->replaces))) {
    SLUICE_CHECK(work.discard_attempt());
    earlier.reset();
  }
  if (!earlier || earlier->is_loop) return LoadLoop(console, job, work, earlier).run();
  // Its position is in its own log, and its table remembers no files.
  if (plan_options(options).empty()) return std::nullopt;
  return fail(Error(CopyErrc::kFailed, "this copy began by streaming its rows, so it cannot resume with the options of a load")
                  .with("hint", "Run it without them, or start over with --fresh --replace."));
}

}  // namespace sluice::app
