// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/state_transfer.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace sluice::node {

StateTransfer::StateTransfer(log::EntryLog& log, StateMachine& machine, GroupDriver& driver, CallTracker& calls, PeerOutbox& outbox,
                             TransferFiles files, const FoundReplica& found)
    : log_(log),
      machine_(machine),
      driver_(driver),
      calls_(calls),
      outbox_(outbox),
      files_(std::move(files)),
      last_applied_(found.last_applied) {
  if (found.checkpoint.chunks != 0) offered_[0] = found.checkpoint;
}

void StateTransfer::before_apply(const entry::EntryHeader& next) {
  // A skipped checkpoint only delays the deletion of one segment: the next checkpoint covers it too.
  if (next.has(entry::flag::kFirstOfSegment) && last_applied_ && machine_.may_checkpoint()) keep(*last_applied_);
  last_applied_ = next;
}

void StateTransfer::keep(const entry::EntryHeader& last) {
  if (files_.kept().contains(last.op) || files_.offered().contains(last.op)) return;
  log::Checkpoint state{.group = last.group,
                        .incarnation = last.incarnation,
                        .op = last.op,
                        .id = last.identity,
                        .next_offset = last.next_offset,
                        .last_timestamp = last.base_timestamp,
                        .body = machine_.encode_checkpoint()};
  auto on_kept = [this](const Result<void>& outcome) {
    if (!outcome) return warn_once(outcome.error(), "saving a checkpoint for other replicas");
    // Retention may have been waiting for it.
    if (!driver_.is_silent()) machine_.on_checkpoint();
  };
  files_.keep({.last = vsr::header_of(last), .state = std::move(state)}, calls_.guarded<void>(on_kept));
}

// A checkpoint holds no records, so a peer that installs one must skip only records that retention has released.
void StateTransfer::offer_below(Offset floor, Op op_max, std::move_only_function<void(std::optional<Op>)> done) {
  Op last = offered_[0].last.op;
  for (const log::EntryLog::SegmentInfo& segment : log_.sealed_segments()) {
    if (segment.next_offset > floor || segment.last_op > std::min(op_max, log_.checkpoint_op())) break;
    if (files_.kept().contains(segment.last_op)) last = std::max(last, segment.last_op);
  }
  if (last == offered_[0].last.op) return done(last);
  auto on_offered = [this, last, done = std::move(done)](const Result<vsr::Checkpoint>& checkpoint) mutable {
    if (driver_.is_silent()) return done(std::nullopt);
    if (!checkpoint) {
      done(std::nullopt);
      return warn_once(checkpoint.error(), "offering a checkpoint to other replicas");
    }
    announce(*checkpoint);
    done(last);
  };
  files_.offer(last, calls_.guarded<vsr::Checkpoint>(std::move(on_offered)));
}

void StateTransfer::announce(const vsr::Checkpoint& checkpoint) {
  offered_ = {checkpoint, offered_[0]};
  driver_.step(vsr::Checkpointed{.checkpoint = checkpoint, .gone_to = checkpoint.last.op});
  files_.remove_older(offered_[0].last.op, offered_[1].last.op);
}

void StateTransfer::serve(const vsr::ServingChunks& request) {
  const auto offered = std::ranges::find(offered_, request.digest, &vsr::Checkpoint::digest);
  if (offered == offered_.end() || !outbox_.is_open(request.gate)) return;
  if (request.end > offered->chunks || std::exchange(reading_.at(request.to.value()), true)) return;
  files_.read(offered->last.op, request.first, request.end,
              calls_.guarded<ByteVector>([this, request](Result<ByteVector> found) { on_chunks_read(request, std::move(found)); }));
}

void StateTransfer::on_chunks_read(const vsr::ServingChunks& request, Result<ByteVector> found) {
  reading_.at(request.to.value()) = false;
  if (driver_.is_silent()) return;
  if (!found) return warn_once(found.error(), "sending a checkpoint to another replica");
  const auto bytes = std::make_shared<const ByteVector>(*std::move(found));
  for (std::uint32_t index = request.first; index < request.end; ++index) {
    const std::size_t from = std::min(bytes->size(), (index - request.first) * kChunkBytes);
    const Bytes chunk = Bytes(*bytes).subspan(from, std::min(kChunkBytes, bytes->size() - from));
    const vsr::Message message{.from = outbox_.self(), .view = request.view, .body = vsr::Chunk{.digest = request.digest, .index = index}};
    outbox_.hold({.to = request.to, .gate = request.gate, .message = message}, {chunk, bytes});
  }
  driver_.drain();
}

void StateTransfer::stage(const vsr::Staging& staging, Bytes chunk) {
  if (staging.index == 0) staged_.clear();
  chunk = chunk.first(std::min(chunk.size(), kChunkBytes));
  staged_.insert(staged_.end(), chunk.begin(), chunk.end());
  if (staging.index + 1 < staging.of.chunks) return;
  files_.take(staging.of, std::exchange(staged_, {}),
              calls_.guarded<void>([this, digest = staging.of.digest](const Result<void>& outcome) { on_stored(digest, outcome); }));
}

void StateTransfer::on_stored(const U128& digest, const Result<void>& outcome) {
  if (outcome) {
    warned_ = false;
    return report_staged(digest, true);
  }
  warn_once(outcome.error(), "storing a checkpoint from another replica");
  const auto& after = log_.options().after;
  if (!after) return report_staged(digest, false);
  // The report makes the replica fetch the checkpoint again. Delay it, since the disk may stay full for a long time.
  after(log::kFullRetryInterval, lifetime_.guard([this, digest] { report_staged(digest, false); }));
}

void StateTransfer::report_staged(const U128& digest, bool whole) {
  if (driver_.is_silent()) return;
  driver_.step(vsr::Staged{.digest = digest, .whole = whole});
  driver_.drain();
}

void StateTransfer::warn_once(const Error& error, const char* activity) {
  if (!std::exchange(warned_, true)) machine_.on_warning(Error(error).with("while", activity));
}

}  // namespace sluice::node
