// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/sink_session.hpp"

#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/sink/outcome_window.hpp"

namespace sluice::pipeline {

void SinkSession::fail(plugin::Outcome outcome, bool restartable) {
  if (outcome.code == kDeadLetterRatioCode && restarts_after_ratio()) {
    restartable = true;
    outcome.hint =
        "The sink restarts by itself after a delay. Fix the cause, then run `sluice dlq retry`. If such records are normal, drop them with "
        "a "
        "transform or set failure.dead_letter.max_ratio = 1.";
  }
  if (!ending_) ending_ = worker_.failed(std::move(outcome), restartable);
}

void SinkSession::reopen_if_due(Instant now) {
  if (!ending_ && reconnect().is_due(now)) ending_ = worker_.reopen();
}

void SinkSession::store_failed(RetrySchedule& retry, const Error& error) {
  retry.failed(now(), random().next());  // also if the session ends, so that its shutdown does not wait for this operation
  const plugin::Outcome outcome = to_outcome(error);
  // A newer assignment owns the partition, or the core is going down: nothing that this session does can count any more.
  if (stops_connector(outcome)) return fail(outcome, /*restartable=*/false);
  if (partition_is_gone(error)) return fail(outcome, /*restartable=*/true);
  board().update([&](ConnectorStatus& status, StateTracker&, Instant) {
    ++status.retries;
    status.last_error = to_problem(outcome, context().clock->wall());
  });
  log().warn("{}", outcome.text);
}

}  // namespace sluice::pipeline
