// SPDX-License-Identifier: Apache-2.0
#include "core/node/group/proposal_queue.hpp"

#include <cstddef>

namespace sluice::node {
namespace {

template <typename Proposal>
void fail_proposals(Fifo<Proposal> proposals, const Error& error) {
  for (; !proposals.empty(); proposals.pop_front()) {
    if (proposals.front().done) proposals.front().done(fail(error));
  }
}

}  // namespace

ProposalQueue::Waiting ProposalQueue::pop_waiting() {
  Waiting next = std::move(waiting_.front());
  waiting_.pop_front();
  return next;
}

Offset ProposalQueue::offset_after_waiting(Offset base) const {
  for (std::size_t i = 0; i < waiting_.size(); ++i) base = waiting_[i].draft.next_offset(base);
  return base;
}

std::vector<entry::SharedEntry> ProposalQueue::range(Op first, Op up_to, std::uint64_t bytes_max) const {
  std::vector<entry::SharedEntry> out;
  std::uint64_t bytes = 0;
  for (Op op = first; op <= up_to && op <= last() && bytes < bytes_max; op = op.next()) {
    out.push_back(at(op));
    bytes += out.back().header().stored_bytes();
  }
  return out;
}

ProposalQueue::InFlight ProposalQueue::pop() {
  InFlight next = std::move(in_flight_.front());
  in_flight_.pop_front();
  applied_ = next.entry.header().op;
  return next;
}

void ProposalQueue::truncate_after(Op op) {
  while (last() > op) in_flight_.pop_back();
}

void ProposalQueue::orphan_proposers() {
  for (std::size_t i = 0; i < in_flight_.size(); ++i) {
    if (in_flight_[i].done) orphans_.push_back(std::exchange(in_flight_[i].done, {}));
  }
}

void ProposalQueue::fail_orphans(const Error& error, const std::optional<Error>& waiting_error) {
  auto waiting = waiting_error ? std::exchange(waiting_, {}) : Fifo<Waiting>();
  for (ProposeDone& done : std::exchange(orphans_, {})) done(fail(error));
  if (waiting_error) fail_proposals(std::move(waiting), *waiting_error);
}

void ProposalQueue::fail_all(const Error& error) {
  auto waiting = std::exchange(waiting_, {});
  fail_orphans(error, std::nullopt);
  fail_proposals(std::exchange(in_flight_, {}), error);
  fail_proposals(std::move(waiting), error);
}

}  // namespace sluice::node
