// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "runtime/pipeline/retry_schedule.hpp"
#include "runtime/plugin/outcome.hpp"

namespace sluice::pipeline {

// Decides when a failing plugin instance is replaced with a new one, and keeps the back-off across instances. It does no I/O.
class ReconnectPolicy {
 public:
  explicit ReconnectPolicy(const RetryPolicy& delays) : back_off_(delays) {}

  enum class Reopen : std::uint8_t { kNever, kIfUnsafe, kAfterErrors };
  void opened(Reopen when);
  // A call of the instance failed, and no record is at fault.
  void failed(const plugin::Outcome& outcome, Instant now, std::uint64_t random_bits);
  // The instance has moved records, so its connection works. An empty poll is no proof, because it may not have used the connection.
  void connection_works() { failures_ = interrupted_instances_ = 0; }
  void reset_back_off() { back_off_.succeeded(); }
  void begin_reopening();

  [[nodiscard]] bool is_due(Instant now) const;
  // An exception that the plugin did not expect has interrupted it. Another call could skip records or confirm lost ones.
  [[nodiscard]] bool instance_is_unsafe() const { return when_ != Reopen::kNever && interrupted_; }
  // Whether an outcome that would stop the connector may be a mere consequence of the outage.
  [[nodiscard]] bool tolerates(const plugin::Outcome& outcome) const;
  // Instances in a row that such an exception has ended before they moved a record.
  [[nodiscard]] std::uint32_t interrupted_instances() const { return interrupted_instances_; }
  [[nodiscard]] bool is_reopening() const { return is_reopening_; }
  [[nodiscard]] const RetrySchedule& back_off() const { return back_off_; }

 private:
  RetrySchedule back_off_;
  std::uint32_t failures_ = 0;
  std::uint32_t interrupted_instances_ = 0;
  Reopen when_ = Reopen::kNever;
  bool interrupted_ = false;
  bool is_reopening_ = false;
};

}  // namespace sluice::pipeline
