// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>

#include "runtime/pipeline/pacer.hpp"

namespace sluice::pipeline {

// Decides when a sink must be flushed because of the time that has passed. No I/O.
class FlushTimer {
 public:
  static constexpr std::chrono::seconds kInterval{1};       // accepted records are flushed by then, also under load
  static constexpr std::chrono::seconds kBusyInterval{60};  // for an asynchronous sink that keeps making progress

  // An `interval` other than 0 replaces kInterval, and lets the sink hold records while it is idle.
  // In a steady trickle of writes, flushes that are due only because the sink is idle start `idle_spacing` apart.
  FlushTimer(std::chrono::milliseconds interval, std::chrono::milliseconds idle_spacing) : interval_(interval), idle_pacer_(idle_spacing) {}
  [[nodiscard]] bool holds_when_idle() const { return interval_.count() > 0; }

  // A synchronous sink accepted records that are not durable yet.
  void accepted(Instant now);
  // An asynchronous sink took or completed records, and still holds some if `in_flight`.
  void progressed(Instant now, bool in_flight);
  void flushed(Instant started);
  void flush_failed(Instant now) { quiet_since_ = now; }
  // Makes the accepted records due at once. It has no effect on a sink that is flushed every second anyway.
  void request() { is_requested_ = quiet_since_.has_value(); }

  // Returns nothing if there is nothing to flush.
  [[nodiscard]] std::optional<Instant> due_at() const;
  [[nodiscard]] Instant idle_flush_at() const { return idle_pacer_.next_at(); }

 private:
  std::chrono::milliseconds interval_;
  Pacer idle_pacer_;
  std::uint64_t writes_ = 0;  // since the last flush
  bool is_requested_ = false;
  std::optional<Instant> quiet_since_;
  std::optional<Instant> in_flight_since_;
};

}  // namespace sluice::pipeline
