// SPDX-License-Identifier: Apache-2.0
// The part of a GroupHost by which its replicas help who misses what retention has taken. docs/reference/replication.md, "Checkpoints, and
// who misses what is gone".
#include <algorithm>
#include <memory>
#include <utility>

#include "core/base/mutation.hpp"
#include "core/node/group/group_host.hpp"

namespace sluice::node {

// The state behind a segment whose successor begins now. One that is missing costs the room of a segment: the next one serves for both.
void GroupHost::keep_for_others() {
  GroupPeers& it = *peers_;
  if (!it.last_applied || !machine_.may_checkpoint()) return;
  const entry::EntryHeader& last = *it.last_applied;
  if (it.transfers.kept().contains(last.op) || it.transfers.offered().contains(last.op)) return;
  it.transfers.keep({.last = vsr::header_of(last),
                     .state = {.group = last.group,
                               .incarnation = last.incarnation,
                               .op = last.op,
                               .id = last.identity,
                               .next_offset = last.next_offset,
                               .last_timestamp = last.base_timestamp,
                               .body = machine_.encode_checkpoint()}},
                    guarded<void>([this](const Result<void>& outcome) {
                      if (!outcome) return warn_of_transfer(outcome.error(), "keeping a checkpoint for other replicas");
                      // Its segment may have been allowed to go before.
                      if (!is_silent()) machine_.on_checkpoint();
                    }));
}

// A checkpoint has no records. So whoever begins with one may miss only what retention has taken: its newest entry is the last one of a
// segment that may go.
void GroupHost::drop_among_others(Offset floor) {
  GroupPeers& it = *peers_;
  Op last = it.offered[0].last.op;
  for (const log::EntryLog::SegmentInfo& segment : log_->sealed_segments()) {
    const bool may_go = segment.next_offset <= floor || SLUICE_MUTATED(kRetainedRecordsSkipped);
    if (!may_go || segment.last_op > log_->checkpoint_op()) break;
    if (it.transfers.kept().contains(segment.last_op)) last = std::max(last, segment.last_op);
  }
  if (last == it.offered[0].last.op) return remove_segments(floor, last);
  dropping_ = true;
  it.transfers.offer(last, guarded<vsr::Checkpoint>([this, floor, last](const Result<vsr::Checkpoint>& found) {
                       dropping_ = false;
                       if (is_silent()) return;
                       if (!found) return warn_of_transfer(found.error(), "offering a checkpoint to other replicas");
                       offer(*found);
                       remove_segments(floor, last);
                     }));
}

void GroupHost::offer(const vsr::Checkpoint& checkpoint) {
  GroupPeers& it = *peers_;
  it.offered = {checkpoint, it.offered[0]};
  step(vsr::Checkpointed{.checkpoint = checkpoint, .gone_to = checkpoint.last.op});
  it.transfers.remove_older(it.offered[0].last.op, it.offered[1].last.op);
}

void GroupHost::serve_chunks(const vsr::ServingChunks& serving) {
  GroupPeers& it = *peers_;
  const auto offered = std::ranges::find(it.offered, serving.digest, &vsr::Checkpoint::digest);
  if (offered == it.offered.end() || vsr::judge(serving.gate, it.proof) != vsr::Passage::kOpen) return;
  if (serving.end > offered->chunks || std::exchange(it.serving_chunks.at(serving.to.value()), true)) return;
  it.transfers.read(offered->last.op, serving.first, serving.end,
                    guarded<ByteVector>([this, serving](const Result<ByteVector>& found) { on_chunks_read(serving, found); }));
}

void GroupHost::on_chunks_read(const vsr::ServingChunks& serving, const Result<ByteVector>& found) {
  GroupPeers& it = *peers_;
  it.serving_chunks.at(serving.to.value()) = false;
  if (is_silent()) return;
  if (!found) return warn_of_transfer(found.error(), "sending a checkpoint to another replica");
  const auto bytes = std::make_shared<const ByteVector>(*found);
  for (std::uint32_t index = serving.first; index < serving.end; ++index) {
    const std::size_t from = std::min(bytes->size(), (index - serving.first) * kChunkBytes);
    const Bytes chunk = Bytes(*bytes).subspan(from, std::min(kChunkBytes, bytes->size() - from));
    const vsr::Chunk body{.digest = serving.digest, .index = index};
    it.outbox.hold({serving.to, serving.gate, {.from = it.found.config.self, .view = serving.view, .body = body}, {}, {chunk, bytes}});
  }
  drain();
}

// In memory until it is whole, as the state of a group is when its own checkpoint is written.
void GroupHost::stage(const vsr::Staging& staging) {
  GroupPeers& it = *peers_;
  if (staging.index == 0) it.staged.clear();
  const Bytes chunk = it.chunk.bytes.first(std::min(it.chunk.bytes.size(), kChunkBytes));
  it.staged.insert(it.staged.end(), chunk.begin(), chunk.end());
  if (staging.index + 1 < staging.of.chunks) return;
  it.transfers.take(staging.of, std::exchange(it.staged, {}),
                    guarded<void>([this, digest = staging.of.digest](const Result<void>& outcome) { on_taken(digest, outcome); }));
}

void GroupHost::on_taken(const U128& digest, const Result<void>& outcome) {
  const auto& after = log_->options().after;
  if (outcome) {
    peers_->trouble_told = false;
    return tell_staged(digest, true);
  }
  warn_of_transfer(outcome.error(), "taking a checkpoint from another replica");
  if (!after) return tell_staged(digest, false);
  // It is fetched anew then, and the disk may be full for long.
  after(log::kFullRetryInterval, [this, digest, alive = std::weak_ptr(peers_->alive)] {
    if (!alive.expired()) tell_staged(digest, false);
  });
}

void GroupHost::tell_staged(const U128& digest, bool whole) {
  if (is_silent()) return;
  step(vsr::Staged{.digest = digest, .whole = whole});
  drain();
}

// Once, for it is tried again and again.
void GroupHost::warn_of_transfer(const Error& error, const char* doing) {
  if (!std::exchange(peers_->trouble_told, true)) machine_.on_warning(Error(error).with("while", doing));
}

}  // namespace sluice::node
