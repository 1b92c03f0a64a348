// SPDX-License-Identifier: Apache-2.0
// Checkpoints, and their transfer to a replica that misses what is gone from the logs of the others.
#include <algorithm>

#include "core/base/mutation.hpp"
#include "core/vsr/replica.hpp"

namespace sluice::vsr {

void Replica::on_checkpointed(const Checkpointed& done) {
  SLUICE_ASSERT(done.checkpoint.last.op <= commit_ && done.gone_to <= done.checkpoint.last.op, "checkpoint {}, gone to {}, commit {}",
                done.checkpoint.last.op, done.gone_to, commit_);
  // One without chunks is a place in the log, which nobody can have.
  if (done.checkpoint.last.op <= checkpoint_.last.op && checkpoint_.chunks != 0) return;
  checkpoint_ = done.checkpoint;
  gone_to_ = std::max(gone_to_, done.gone_to);
}

// Nothing came for so long that another replica has to help. When all is here it is the host's disk that takes its time.
bool Replica::transfer_stands_still() const {
  return transfer_->next < transfer_->target.chunks && now_ - transfer_->progress_at > paced(config_.timing.election) &&
         !SLUICE_MUTATED(kVsrTransferNotGivenUp);
}

void Replica::on_offer(ReplicaIndex from, const Checkpoint& offered) {
  const OpId last = offered.last.op_id();
  if (offered.chunks == 0 || offered.chunks > kCheckpointChunksMax) return;
  if (rewriting() || (status_ == Status::kNormal && is_primary()) || covers(last.op)) return;
  // Committed in a later view, of which this one hears in time.
  if (ring_.holds(last.op) && !ring_.has(last) && (last.op <= commit_ || (certified() && !behind_))) return;
  if (last.op <= held_ && ring_.has(last)) {
    commit_ = last.op;  // the same log, so nothing of it is missing
    if (status_ == Status::kViewChange && is_primary()) try_start();
    return;
  }
  if (transfer_ && !transfer_stands_still()) return;
  // Another replica may have the very same one: then what is here of it stays.
  if (!transfer_ || transfer_->target != offered) transfer_.emplace(Transfer{.target = offered});
  transfer_->from = from;
  transfer_->progress_at = now_;
  request_chunks();
}

void Replica::request_chunks() {
  Transfer& it = *transfer_;
  if (it.next == it.target.chunks) return;
  it.requested_to = std::min(it.next + kChunksUnderWayMax, it.target.chunks);
  send(it.from, RequestChunks{.digest = it.target.digest, .first = it.next, .end = it.requested_to});
}

void Replica::on_request_chunks(ReplicaIndex from, const RequestChunks& request) {
  if (request.first >= request.end) return;
  const std::uint32_t end = std::min(request.end, request.first + std::min(kChunksUnderWayMax, request.end - request.first));
  effects_->serve_chunks =
      ServingChunks{.to = from, .gate = {.view = view_}, .view = view_, .digest = request.digest, .first = request.first, .end = end};
}

// In order, so that how far it is is one number.
void Replica::on_chunk(const Chunk& chunk) {
  if (!transfer_ || chunk.digest != transfer_->target.digest || chunk.index != transfer_->next) return;
  if (chunk.index >= transfer_->target.chunks) return;
  effects_->stage = Staging{.of = transfer_->target, .index = transfer_->next};
  ++transfer_->next;
  transfer_->progress_at = now_;
  if (transfer_->next == transfer_->requested_to) request_chunks();
}

void Replica::on_staged(const Staged& staged) {
  if (!transfer_ || staged.digest != transfer_->target.digest || transfer_->next != transfer_->target.chunks) return;
  if (!staged.whole && !SLUICE_MUTATED(kVsrInstallsUnverified)) {
    transfer_.reset();
    request_missing();
    return;
  }
  transfer_->whole = true;
  try_install();
}

// Puts the state that was transferred in the place of the log up to there. The record says so first: a crash half-way is gone on with.
void Replica::try_install() {
  if (!transfer_ || !transfer_->whole || rewriting()) return;
  const Checkpoint target = transfer_->target;
  transfer_.reset();
  const OpId last = target.last.op_id();
  // Repaired in the meantime.
  if (covers(last.op) || (last.op <= held_ && ring_.has(last))) return;
  // What is known to follow it stays known. Anything else that is here in its place or behind that never was committed.
  if (!ring_.has(last)) ring_.reset(target.last);
  held_ = gone_to_ = last.op;
  commit_ = std::max(commit_, last.op);
  durable_ = std::min(durable_, held_);
  heard_commit_ = std::max(heard_commit_, commit_);
  if (doubtful_to_ <= held_ || SLUICE_MUTATED(kVsrInstallEndsDoubt)) doubtful_to_ = Op(0);
  checkpoint_ = target;
  epoch_ = epoch_.next();
  installing_ = true;
  record_changed_ = true;
  effects_->install = Installation{.checkpoint = target, .epoch = epoch_};
}

void Replica::on_installed(LogEpoch epoch) {
  if (!installing_ || epoch != epoch_) return;
  installing_ = false;
  durable_ = std::max(durable_, checkpoint_.last.op);
  record_changed_ = true;
  go_on_after_rewrite();
}

}  // namespace sluice::vsr
