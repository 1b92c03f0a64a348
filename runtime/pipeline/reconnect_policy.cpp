// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/reconnect_policy.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::uint32_t kFailuresBeforeReopening = 2;

// A server that responds is still connected. Status 401 is the exception, because `open` logs in again.
bool reopening_may_help(const plugin::Outcome& outcome) {
  return !outcome.retry_after && (outcome.http_status == 0 || outcome.http_status == 401) &&
         outcome.outcome_class != plugin::OutcomeClass::kCancelled && outcome.code != "plugin.poll_turned_away";
}

}  // namespace

void ReconnectPolicy::opened(Reopen when) {
  failures_ = 0;
  when_ = when;
  interrupted_ = false;
  is_reopening_ = false;
}

void ReconnectPolicy::failed(const plugin::Outcome& outcome, Instant now, std::uint64_t random_bits) {
  const bool was_due = is_due(now);
  interrupted_ = interrupted_ || outcome.code == "plugin.library_error";
  // Requests that were in flight together count as one failure, and further failures do not postpone a reopening.
  if ((back_off_.waiting(now) || was_due) && !outcome.retry_after) return;
  back_off_.failed(now, random_bits, outcome.retry_after);
  if (reopening_may_help(outcome)) ++failures_;
}

void ReconnectPolicy::begin_reopening() {
  if (instance_is_unsafe()) ++interrupted_instances_;
  when_ = Reopen::kNever;
  is_reopening_ = true;
}

// The instance stays open during the back-off, so that its conditions and actions remain available.
bool ReconnectPolicy::is_due(Instant now) const {
  return instance_is_unsafe() || (when_ == Reopen::kAfterErrors && failures_ >= kFailuresBeforeReopening && !back_off_.waiting(now));
}

// Client libraries throw arbitrary exceptions on a closed connection. A server that is still starting may deny a valid configuration.
bool ReconnectPolicy::tolerates(const plugin::Outcome& outcome) const {
  if (outcome.code == "plugin.exception") return is_reopening_ || (when_ == Reopen::kAfterErrors && failures_ > 0);
  return is_reopening_ && outcome.outcome_class == plugin::OutcomeClass::kInvalidConfig;
}

}  // namespace sluice::pipeline
