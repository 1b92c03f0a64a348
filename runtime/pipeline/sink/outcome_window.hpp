// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>

#include "runtime/plugin/outcome.hpp"

namespace sluice::pipeline {

inline constexpr const char* kDeadLetterRatioCode = "pipeline.dead_letter_ratio";

// Judges a sink by its last kOutcomesMax records, once there are kOutcomesMin: more dead letters than `ratio_max` of them means that the
// fault is not in the records. All instances of a connector have one together: the limit is the connector's, and whoever passes it stops
// them all. Thread-safe.
class OutcomeWindow {
 public:
  static constexpr std::uint64_t kOutcomesMax = 1000;
  static constexpr std::uint64_t kOutcomesMin = 100;

  explicit OutcomeWindow(double ratio_max) : ratio_max_(ratio_max) {}

  void delivered(std::uint64_t records);
  // `why` a record became one. Answers why the connector is to stop, if that was one too many.
  [[nodiscard]] std::optional<plugin::Outcome> dead_lettered(const plugin::Outcome& why);
  // The newest such answer, for the instances that did not get it. It stays until reopen().
  [[nodiscard]] std::optional<plugin::Outcome> stop() const;
  // Empties a window that has stopped the connector. It stops it again only when it is full, so a burst takes few restarts.
  void reopen();

 private:
  struct Run {
    bool dead;
    std::uint64_t records;
  };
  void push(bool dead, std::uint64_t records);

  const double ratio_max_;
  mutable std::mutex mutex_;
  std::deque<Run> runs_;  // oldest first; records sum to total_
  std::uint64_t total_ = 0;
  std::uint64_t dead_ = 0;
  std::uint64_t total_min_ = kOutcomesMin;
  std::optional<plugin::Outcome> stop_;
  std::atomic<bool> stopped_{false};  // stop_ has a value: asked before every write
};

}  // namespace sluice::pipeline
