// SPDX-License-Identifier: Apache-2.0
// The part of a copy that depends on how its rows become visible. CopyRun calls it; docs/internals/copy.md describes the steps.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/app/commands/copy/copy_watch.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"
#include "runtime/app/commands/copy/load_plan.hpp"

namespace sluice::app {

// The state that the steps of one copy share. The references outlive it.
struct CopyState {
  const Console& console;
  CopyJob& job;
  const WorkDirectory& work;
  CopyEndpoints& endpoints;
  CopyAttempt attempt{};
  bool resumes = false;
  std::vector<std::string> warnings{};

  // Rewrites the job's configuration for `attempt`.
  [[nodiscard]] Result<void> configure() const { return endpoints.configure(attempt); }
  [[nodiscard]] Result<void> store() const { return work.store(attempt); }
  // Fails with this hint if a local input file has changed since the attempt began.
  [[nodiscard]] Result<void> check_input_unchanged(const std::string& hint) const;
};

struct CopySummary {
  std::uint64_t rows = 0;
  boost::json::object tables{};   // the rows of each table
  std::string text{};             // ends with a line break
  boost::json::object details{};  // further members of the JSON result
};

class Publication {
 public:
  // What has become of an earlier attempt.
  enum class Earlier : std::uint8_t { kDiscarded, kResumed, kPublished };

  Publication() = default;
  Publication(const Publication&) = delete;
  Publication& operator=(const Publication&) = delete;
  virtual ~Publication() = default;

  // Adds this publication's state to the attempt, before the ends are configured. Returns false if only the cleanup remains.
  [[nodiscard]] virtual bool adopt() = 0;
  // Reads the destination, and changes nothing. Returns the table to plan for.
  [[nodiscard]] virtual Result<TableFacts> describe() = 0;
  // Fails if the destination has rows that the options do not cover.
  [[nodiscard]] virtual Result<void> check_may_fill() = 0;
  // Decides about the described attempt, which an earlier run has stored. `wanted` is the attempt that this command would begin.
  [[nodiscard]] virtual Result<Earlier> resume(const CopyAttempt& wanted) = 0;
  // Prepares the destination for a new attempt. Returns false if there is nothing to fill.
  [[nodiscard]] virtual Result<bool> begin(const std::optional<LoadPlan>& plan) = 0;
  // Adds the work that needs the running job.
  virtual void accompany(CopyWatch& /*watch*/) {}
  // Makes the rows visible. After a failure, it keeps the attempt if that can resume, and otherwise discards it.
  [[nodiscard]] virtual Result<CopySummary> publish(CopyOutcome outcome) = 0;
  // Follows the printed summary.
  [[nodiscard]] virtual Result<void> release() { return {}; }
  // What --dry-run says about the described destination.
  [[nodiscard]] virtual std::vector<std::string> notes() const { return {}; }
};

}  // namespace sluice::app
