// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/space_gate.hpp"

#include "core/vsr/replica.hpp"

namespace sluice::node {

bool SpaceGate::admits(const entry::EntryHeader& header, Op commit, Clock::Monotonic now) {
  if (room_ == nullptr) return true;
  const std::uint64_t bytes = header.stored_bytes();
  const bool committed = header.op <= commit;
  const bool is_repeat = rejected_ && rejected_->op == header.op;
  // Uncommitted entries block every later trim, so the replica takes them if the other replicas do not commit them.
  if (is_repeat && !committed && now - rejected_->since >= kSpaceGatePatience) needed_to_ = header.op + vsr::kPipelineMax;
  const bool is_small_operation = header.kind != entry::EntryKind::kMessages && bytes <= kSmallOperationBytes;
  if (is_small_operation || header.op == exempt_ || (!committed && header.op <= needed_to_) || room_->claim(bytes)) {
    rejected_.reset();
    return true;
  }
  rejected_ = Rejected{header.op, bytes, is_repeat ? rejected_->since : now, committed};
  return false;
}

bool SpaceGate::is_closed(Op held) const {
  return rejected_ && rejected_->committed && rejected_->op == held.next() && rejected_->op != exempt_ && !room_->fits(rejected_->bytes);
}

bool SpaceGate::take_probe(Clock::Monotonic now) {
  if (now < probe_at_) return false;
  probe_at_ = now + kTrimProbeInterval;
  return true;
}

}  // namespace sluice::node
