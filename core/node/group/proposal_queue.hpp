// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/fifo.hpp"
#include "core/entry/entry.hpp"
#include "core/node/group/proposal.hpp"

namespace sluice::node {

// The entries of a group that are not applied yet, with the callbacks of their proposers.
// A proposal is *waiting* until it has an op, and then *in flight* until it is applied. Callbacks may propose again.
class ProposalQueue {
 public:
  struct Waiting {
    entry::EntryDraft draft;
    bool must_sync;
    bool begins_segment;
    ProposeDone done;
  };

  explicit ProposalQueue(Op applied) : applied_(applied) {}

  void push_waiting(Waiting proposal) { waiting_.emplace_back(std::move(proposal)); }
  [[nodiscard]] Waiting pop_waiting();
  [[nodiscard]] bool has_waiting() const { return !waiting_.empty(); }
  // The offset that follows the waiting proposals if the first one starts at `base`.
  [[nodiscard]] Offset offset_after_waiting(Offset base) const;

  // The entries in flight are the ops applied() + 1 to last(). An entry that came from a peer has no callback.
  void push(entry::SharedEntry entry, ProposeDone done = {}) { in_flight_.emplace_back(std::move(entry), std::move(done)); }
  [[nodiscard]] Op applied() const { return applied_; }
  [[nodiscard]] Op last() const { return applied_ + in_flight_.size(); }
  [[nodiscard]] bool has_in_flight() const { return !in_flight_.empty(); }
  [[nodiscard]] const entry::SharedEntry& at(Op op) const { return in_flight_[op - applied_ - 1].entry; }
  // The entries from `first` to `up_to`, ending with the one that reaches `bytes_max`.
  [[nodiscard]] std::vector<entry::SharedEntry> range(Op first, Op up_to, std::uint64_t bytes_max) const;
  struct InFlight {
    entry::SharedEntry entry;
    ProposeDone done;
  };
  // Removes the oldest entry and advances applied(). The caller applies it.
  [[nodiscard]] InFlight pop();
  void truncate_after(Op op);

  // Separates the callbacks from the entries in flight when leadership is lost. The next primary may still commit the entries.
  void orphan_proposers();
  [[nodiscard]] bool has_orphans() const { return !orphans_.empty(); }
  // Fails the orphaned proposers, and also the waiting ones if there is an error for them.
  void fail_orphans(const Error& error, const std::optional<Error>& waiting_error);
  // Empties the queue and fails every proposer, in the order in which they proposed.
  void fail_all(const Error& error);

 private:
  Op applied_;
  Fifo<InFlight> in_flight_;  // at most 2 * vsr::kPipelineMax
  Fifo<Waiting> waiting_;     // bounded by the proposers' admission control
  std::vector<ProposeDone> orphans_;
};

}  // namespace sluice::node
