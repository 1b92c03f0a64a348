// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/catch_up.hpp"
#include "runtime/app/commands/copy/copy_job.hpp"
#include "runtime/app/commands/copy/progress.hpp"
#include "runtime/app/daemon/job_observer.hpp"
#include "runtime/app/daemon/local_api.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::app {

class CopyEndpoints;

struct CopyOutcome {
  std::optional<Error> failure{};
  bool has_ended = false;         // by itself, and not by a signal or an outage
  bool has_bad_input = false;     // a file is malformed
  bool is_caught_up = false;      // the destination has all changes of a followed database from before the signal
  bool has_started_over = false;  // the source has lost its snapshot and read the tables again, in any run of this attempt
  std::uint64_t delivered = 0;
  std::uint64_t rows = 0;
  std::map<std::string, std::uint64_t> tables{};  // the rows read from each table of a database
  std::vector<std::string> warnings{};
};

// Shows the progress of a copy and decides whether everything has arrived.
class CopyWatch final : public JobObserver {
 public:
  using Finish = std::function<ExitCode(CopyOutcome)>;
  using Complete = std::function<Result<void>(pipeline::Supervisor&, const store::Store&, const CopyOutcome&)>;
  using Check = std::function<Result<void>(const store::Store&)>;
  using Companion = std::function<Result<void>(const Remote& job, const std::stop_token& stop)>;

  // The references outlive the watch.
  CopyWatch(const Console& console, const CopyJob& job, const config::ConnectorConfig& sink, Finish finish);

  // Keeps the sink paused until the source has read all its input, or as much as the log may hold. Then calls `prepare`, and resumes
  // the sink. If the source fails before that, `prepare` is never called.
  void hold_sink(std::string key, std::function<Result<void>()> prepare);
  // Calls `check` before the connectors start. Its error ends the command.
  void check_first(Check check) { check_ = std::move(check); }
  // Gives the progress line its total.
  void expect_rows(std::uint64_t rows) { expected_rows_ = rows; }
  // Calls `complete` once everything has arrived, while the connectors still run. Its error fails the copy.
  void on_complete(Complete complete) { complete_ = std::move(complete); }
  // Calls `companion` on a thread, once the source streams every table. It is repeated while the job is not ready for it. Its error ends
  // the copy, and so does its success with --finish.
  void run_beside(Companion companion, bool expects_tables) {
    companion_ = std::move(companion);
    expects_tables_ = expects_tables;
  }
  // Runs the daemon with the configured job.
  [[noreturn]] void run(const CopyEndpoints& endpoints, bool shows_log);

  Result<void> start(pipeline::Supervisor& supervisor, const store::Store& store) override;
  void connect(const http::Router& router) override { router_ = router; }
  bool observe(std::span<const pipeline::ConnectorStatus> statuses) override;
  bool conclude(const EndedJob& job) override;
  void before_stop() override;
  void after_stop() override;
  ExitCode finish(ExitCode code) override;
  // Receives the daemon's log. [any thread]
  void on_log(logging::Level level, std::string_view connector, std::string_view message);

 private:
  using Steady = std::chrono::steady_clock;

  // Returns false if the copy has failed.
  [[nodiscard]] bool release_sink_if_ready(const pipeline::ConnectorStatus& source);
  [[nodiscard]] bool fails_for_guessed_header();
  // Returns false if the companion has ended the copy.
  [[nodiscard]] bool tend_companion(std::span<const pipeline::ConnectorStatus> statuses);
  [[nodiscard]] Result<void> run_companion(const std::stop_token& stop);
  void show_new_problems(std::span<const pipeline::ConnectorStatus> statuses);
  void count(std::span<const pipeline::ConnectorStatus> statuses);
  void note_start_over(const pipeline::ConnectorStatus& source);
  void show_progress(std::span<const pipeline::ConnectorStatus> statuses, Steady::time_point now);
  [[nodiscard]] std::optional<Error> find_failure(std::span<const pipeline::ConnectorStatus> statuses) const;

  const Console& console_;
  const CopyJob& job_;
  const config::ConnectorConfig& sink_;
  const CopyEndpoints* endpoints_ = nullptr;
  Finish finish_;
  Check check_;  // until it has passed
  Complete complete_;
  ProgressLine line_;
  ProgressMeter meter_;
  std::uint64_t expected_rows_ = 0;
  CopyOutcome outcome_;
  std::vector<pipeline::ConnectorStatus> latest_;
  std::map<std::string, Steady::time_point> failing_since_;  // by connector; reset when records move
  bool has_timed_out_ = false;
  pipeline::Supervisor* supervisor_ = nullptr;
  const store::Store* store_ = nullptr;
  std::optional<CopyCatchUp> catch_up_;  // only for a followed database
  std::string held_sink_;
  std::function<Result<void>()> prepare_sink_;
  bool source_was_ready_ = false;
  std::set<std::string> shown_problems_;
  Steady::time_point lag_shown_at_ = Steady::now();
  http::Router router_;
  Companion companion_;
  bool expects_tables_ = true;
  std::stop_source companion_stop_;
  std::future<Result<void>> companion_result_;  // valid while it runs
  std::mutex mutex_;                            // guards stderr and the members below
  std::vector<std::string> logged_;
  std::string guessed_header_;  // the CSV reader's warning, which only the log has
};

}  // namespace sluice::app
