// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <filesystem>

#include <sluice/os/file_descriptor.hpp>

#include "runtime/app/commands/copy/copy_watch.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"

namespace sluice::app {

// One execution of a copy to a file or to standard output. The job writes a temporary file, which is then renamed or printed. It stores no
// attempt, so an interrupted export starts over.
class ExportRun {
 public:
  // The references outlive this object, and `endpoints` refers to `job`.
  ExportRun(const Console& console, CopyJob& job, const WorkDirectory& work, CopyEndpoints& endpoints)
      : console_(console), job_(job), work_(work), endpoints_(endpoints) {}

  // If the rows go to standard output, everything that the process prints afterwards goes to standard error.
  [[nodiscard]] Result<void> prepare();
  [[noreturn]] void run(bool shows_log);

 private:
  [[nodiscard]] Result<void> check_source();
  [[nodiscard]] Result<void> complete(CopyOutcome& outcome);
  [[nodiscard]] Result<void> rename_into_place() const;
  [[nodiscard]] Error existing_file() const;
  ExitCode finish(CopyOutcome outcome);

  const Console& console_;
  CopyJob& job_;
  const WorkDirectory& work_;
  CopyEndpoints& endpoints_;
  CopyAttempt attempt_;
  boost::json::array columns_;       // of the input files
  std::filesystem::path target_;     // with links resolved
  std::filesystem::path temporary_;  // in a private directory
  FileDescriptor result_;
  FileDescriptor standard_output_;
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace sluice::app
