// SPDX-License-Identifier: Apache-2.0
// The line on which `sluice copy` shows its progress.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

#include "runtime/app/console.hpp"

namespace sluice::app {

// "1 row", "12,345 rows".
[[nodiscard]] std::string counted_noun(std::uint64_t count, std::string_view noun);

// Estimates the rate and the time left. Work that was done before the first sample, such as by an earlier run, does not count as rate.
class ProgressMeter {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Such as ", 25%, 1,000 rows/s, 3s left". `total` is 0 if unknown. An empty `unit` means bytes.
  [[nodiscard]] std::string sample(std::uint64_t done, std::uint64_t total, std::string_view unit, Time now);

 private:
  std::optional<Time> began_;
  std::uint64_t first_ = 0;
};

// Rewrites one line of stderr, if that is a terminal. The destructor clears it.
class ProgressLine {
 public:
  explicit ProgressLine(const Console& console);
  ~ProgressLine() { clear(); }
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  [[nodiscard]] bool is_terminal() const { return is_terminal_; }
  [[nodiscard]] bool is_due() const;
  void show(std::string_view text);
  // Shows a number of bytes after `activity`, if the line is due.
  void show_bytes(std::string_view activity, std::uint64_t done, std::uint64_t total);
  void clear() const;

 private:
  bool is_terminal_;
  ProgressMeter::Time shown_at_;
  ProgressMeter meter_;
};

// Shows what a source's survey writes to its `progress_file`, for as long as this object exists.
class SurveyProgress {
 public:
  SurveyProgress(const Console& console, std::filesystem::path file);

 private:
  ProgressLine line_;
  std::jthread reader_;
};

}  // namespace sluice::app
