// SPDX-License-Identifier: Apache-2.0
// Translates the arguments of `sluice copy` into a request for the job planner.
#pragma once

#include <string>
#include <vector>

#include "runtime/app/commands/copy/address.hpp"
#include "runtime/app/commands/copy/copy.hpp"
#include "runtime/app/commands/init/job_plan.hpp"

namespace sluice::app {

struct CopyJob {
  CopyOptions options{};
  CopyAddress source{};
  CopyAddress destination{};
  std::vector<std::string> paths{};  // of a local source
  std::string schema{};              // with `table`, the destination of files; both are empty for a database source
  std::string table{};
  JobRequest request{};  // the job as --save writes it

  config::Environment secrets{};  // from the arguments, by the variable that `request` references

  [[nodiscard]] bool follows_database() const { return options.follow && source.is_database(); }
  // The start of the key of each attempt's sink. It is equal for all copies of files into one table.
  [[nodiscard]] std::string run_prefix() const;
  // Equal for two commands that copy the same data to the same place.
  [[nodiscard]] std::string key() const;
  // The request for a run in a work directory. `run` becomes the sink's key, under which the destination stores its offsets.
  [[nodiscard]] JobRequest request_for_run(const std::string& run, const std::string& slot, bool replaces) const;
};

// Every error is a usage error.
[[nodiscard]] Result<CopyJob> make_copy_job(const CopyOptions& options, const config::Environment& environment);

}  // namespace sluice::app
