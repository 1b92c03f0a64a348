// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "core/base/error.hpp"
#include "core/log/errc.hpp"

namespace sluice::log {

// Whether a log is open, closing, fenced or abandoned. Only the LogWriter changes it, and no change is ever undone.
class LogStatus {
 public:
  // `directory` outlives this object.
  explicit LogStatus(const std::string& directory) : directory_(directory) {}

  void stop() { stopped_ = true; }
  void fence(Error error) { fenced_ = std::move(error); }
  // The EntryLog was destroyed; only its jobs in flight remain.
  void abandon() { stopped_ = abandoned_ = true; }

  [[nodiscard]] const std::optional<Error>& fenced() const { return fenced_; }
  [[nodiscard]] bool is_abandoned() const { return abandoned_; }
  // True if no more I/O may start. A closing log still finishes its queued work.
  [[nodiscard]] bool is_halted() const { return fenced_ || abandoned_; }
  [[nodiscard]] Error closed_error() const { return {Errc::kStopped, "the log in " + directory_ + " is closed"}; }
  // The error for a new request that would change the log, if it must be rejected.
  [[nodiscard]] std::optional<Error> rejection() const {
    if (fenced_ || !stopped_) return fenced_;
    return closed_error();
  }

 private:
  const std::string& directory_;
  std::optional<Error> fenced_;
  bool stopped_ = false;
  bool abandoned_ = false;
};

}  // namespace sluice::log
