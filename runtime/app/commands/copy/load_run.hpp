// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/copy_watch.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// Refuses the options of a load for a job that cannot honour them. Every error is a usage error.
[[nodiscard]] Result<void> check_load_options(const CopyJob& job);

// One execution of a copy of files into a SQL table, which gets all rows or none. docs/internals/copy.md describes the steps.
class LoadRun {
 public:
  // A job is declined if it cannot be one transaction, and replaces no rows.
  enum class Next : std::uint8_t { kRun, kExit, kDeclined };

  // The arguments outlive this object.
  LoadRun(const Console& console, const CopyJob& job, const WorkDirectory& work, CopyEndpoints& endpoints)
      : console_(console), job_(job), work_(work), endpoints_(endpoints) {}

  // --dry-run, for any job.
  [[nodiscard]] Result<void> show_plan();
  // The work directory must not have an attempt of another kind.
  [[nodiscard]] Result<Next> prepare();
  [[noreturn]] void run(bool shows_log);

 private:
  [[nodiscard]] Result<boost::json::value> step(const char* name, boost::json::object arguments = {});
  [[nodiscard]] Result<void> open_new_attempt();
  [[nodiscard]] Result<boost::json::object> describe();
  [[nodiscard]] Result<std::string> state();
  [[nodiscard]] Result<void> check_may_fill(const boost::json::value& table) const;
  [[nodiscard]] Result<Next> resume(CopyAttempt earlier, const boost::json::object& table);
  [[nodiscard]] Result<Next> begin(const boost::json::object& table);
  [[nodiscard]] Result<void> note(const char* member, boost::json::value value);
  [[nodiscard]] Result<void> discard();
  // Runs after the last row, while the sink is still open.
  [[nodiscard]] Result<void> complete(pipeline::Supervisor& supervisor, const store::Store& store, const CopyOutcome& outcome);
  [[nodiscard]] Result<void> settle(const CopyOutcome& outcome);
  // Cleans up after a published load, and prints the summary.
  [[nodiscard]] Result<void> succeed();
  void print_summary() const;
  [[nodiscard]] bool is_direct() const;

  const Console& console_;
  const CopyJob& job_;
  const WorkDirectory& work_;
  CopyEndpoints& endpoints_;
  CopyAttempt attempt_;
  bool resumes_ = false;
  std::vector<std::string> warnings_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace sluice::app
