// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <memory>
#include <optional>

#include "runtime/app/commands/copy/publication.hpp"

namespace sluice::app {

// One execution of a copy. It describes both ends, plans the columns, fills the destination and publishes the rows.
class CopyRun {
 public:
  // The arguments outlive this object.
  CopyRun(const Console& console, CopyJob& job, const WorkDirectory& work)
      : endpoints_(job, work), state_{.console = console, .job = job, .work = work, .endpoints = endpoints_} {}

  // Resumes or begins an attempt. Returns the exit code if the command has ended, and nothing if fill() must follow.
  [[nodiscard]] Result<std::optional<ExitCode>> prepare();
  [[noreturn]] void fill(bool shows_log);

 private:
  [[nodiscard]] Result<CopyAttempt> new_attempt(const std::optional<CopyAttempt>& earlier) const;
  // Returns false if the attempt has only its cleanup left.
  [[nodiscard]] Result<bool> describe(std::unique_ptr<Publication> publication, const CopyAttempt& attempt);
  [[nodiscard]] Result<Publication::Earlier> resume(const CopyAttempt& earlier, const CopyAttempt& wanted);
  [[nodiscard]] Result<void> describe_new(const CopyAttempt& wanted);
  // Surveys the input, unless a database or the sink decides the columns.
  [[nodiscard]] Result<std::optional<LoadPlan>> plan();
  [[nodiscard]] Result<void> show_plan();
  ExitCode publish(CopyOutcome outcome);

  CopyEndpoints endpoints_;
  CopyState state_;
  std::unique_ptr<Publication> publication_;
  TableFacts table_;  // as the publication has described it
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace sluice::app
