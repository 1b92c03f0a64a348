// SPDX-License-Identifier: Apache-2.0
// The interpreter of one python step.
#pragma once

#include <chrono>
#include <filesystem>
#include <sluice/size.hpp>

#include "runtime/transform/worker/worker_process.hpp"

namespace sluice::transform {

struct PythonSettings {
  std::string interpreter{};
  std::filesystem::path script{};  // absolute
  std::string setup{};             // the message that loads the script; see transform_worker.py
  Duration timeout{};
  Size memory{};
};

class PythonProcess final : public WorkerProcess {
 public:
  explicit PythonProcess(PythonSettings settings);

 private:
  [[nodiscard]] Result<std::string_view> load() override;
  [[nodiscard]] Error explain_exit(int status) const override;
  void printed(std::string_view text) override;
  void log_line(std::string_view line);

  PythonSettings settings_;
  std::string unfinished_line_;
  std::string last_line_;
  std::string fatal_traceback_;  // what Python's fault handler printed
  bool loading_ = false;
  std::chrono::steady_clock::time_point log_window_end_{};
  std::size_t lines_in_window_ = 0;
};

}  // namespace sluice::transform
