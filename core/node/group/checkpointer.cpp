// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/checkpointer.hpp"

#include <algorithm>

namespace sluice::node {

// An entry that a quorum of peers has committed may not be durable on this replica yet.
bool Checkpointer::is_durable(Op applied) const {
  return machine_.may_checkpoint() && applied <= log_.acknowledged_op();
}

bool Checkpointer::is_pending(Op applied) const {
  return !writing_ && applied > log_.checkpoint_op() && is_due() && machine_.may_checkpoint();
}

bool Checkpointer::take_due(Op applied) {
  if (writing_ || !is_durable(applied) || !is_due()) return false;
  requested_ = false;
  if (applied > log_.checkpoint_op()) return true;
  machine_.on_checkpoint();  // the existing one is current
  return false;
}

void Checkpointer::write(Op applied, log::Completion<void> done) {
  writing_ = true;
  log_.write_checkpoint(applied, machine_.encode_checkpoint(), write_.guard([this, done = std::move(done)](Result<void> outcome) mutable {
    on_written(outcome);
    done(std::move(outcome));
  }));
}

void Checkpointer::on_written(const Result<void>& outcome) {
  writing_ = false;
  due_at_bytes_ = kCheckpointIntervalBytes;
  if (outcome) {
    retry_timer_.cancel();
    retry_delay_ = kCheckpointRetryMin;
    return machine_.on_checkpoint();
  }
  if (log_.fenced()) return;
  due_at_bytes_ += log_.bytes_since_checkpoint();
  machine_.on_warning(Error(outcome.error()).with("while", "writing a checkpoint"));
  // The retry needs a timer: a full disk may get space while nothing is appended.
  if (!log_.options().after) return;
  retry_timer_.cancel();
  log_.options().after(retry_delay_, retry_timer_.guard(retry_));
  retry_delay_ = std::min(2 * retry_delay_, kCheckpointRetryMax);
}

}  // namespace sluice::node
