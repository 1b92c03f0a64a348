// SPDX-License-Identifier: Apache-2.0
// Clients of a cluster, and what its hosts do with their requests: give them their place in the log, and answer when they are committed.
#include <algorithm>

#include "core/base/mutation.hpp"
#include "tests/simulation/vsr/cluster.hpp"
#include "tests/simulation/vsr/requests.hpp"

namespace sluice::vsr {
namespace {

constexpr std::uint64_t kClients = 4;

ClientId asker_id(std::size_t who) {
  return {11 + who, 0};
}

}  // namespace

bool Cluster::append_at(std::uint8_t node, entry::EntryDraft draft) {
  Node& it = nodes_[node];
  if (!it.replica || !it.replica->can_prepare()) return false;
  const OpId head = it.replica->head();
  Offset next = it.state.partition().next_offset();
  TimestampUs last = it.state.partition().last_timestamp();
  if (it.log.holds(head.op)) {
    const entry::EntryHeader& newest = it.log.at(head.op).view->header();
    if (!SLUICE_MUTATED(kVsrOffsetsOfApplied)) next = newest.next_offset;
    last = newest.base_timestamp;
  }
  entries_.push_back(std::move(draft).stamp({.group = kGroup,
                                             .incarnation = incarnation_,
                                             .op = head.op.next(),
                                             .parent = head.id,
                                             .commit = it.replica->commit(),
                                             .view = it.replica->view(),
                                             .base_offset = next,
                                             .timestamp = std::max(wall(it), last.next())}));
  appended_ = {.header = header_of(entries_.back().header()), .view = &entries_.back().view};
  step(node, Proposed{appended_.header});
  return true;
}

bool Cluster::propose_at(std::uint8_t node) {
  Node& it = nodes_[node];
  if (!it.replica || !it.replica->can_prepare()) return false;
  // Its numbers go on behind what this replica knows of it.
  const ClientId client{1 + random_.below(kClients), 0};
  const StoredEntry* newest = under_way(node, client);
  const auto* known = it.state.partition().clients().find(client);
  const RequestNumber last = newest != nullptr ? newest->view->header().request : known != nullptr ? known->last : RequestNumber(0);
  return ask_for(node, message_of(client, last.next()));
}

// And waits for the answer.
bool Cluster::ask_for(std::uint8_t node, entry::EntryDraft draft) {
  if (!append_at(node, std::move(draft))) return false;
  nodes_[node].waiting.push_back(appended_.header.op_id());
  return true;
}

bool Cluster::propose() {
  const auto at = primary();
  return at && propose_at(*at);
}

const StoredEntry* Cluster::under_way(std::uint8_t node, ClientId client) const {
  const Node& it = nodes_[node];
  for (Op op = it.log.head(); op > it.state.applied(); op = op - 1) {
    if (it.log.at(op).view->header().client == client) return &it.log.at(op);
  }
  return nullptr;
}

void Cluster::operate_at(std::uint8_t node) {
  if (!is_up(node)) return;
  const Node& it = nodes_[node];
  if (random_.below(4) != 0) {
    (void)append_at(node, operation_after(it.state.partition(), random_));
    return;
  }
  // Messages cannot be taken back: what they say of their writer is judged before they are in the log, against all that is there.
  Positions behind = Positions::of(it.state.partition());
  for (Op op = it.state.applied().next(); op <= it.log.head(); op = op.next()) behind.apply(*it.log.at(op).view);
  const partition::StateEnvelope tenure = burial_after(it.state.partition(), random_);
  if (behind.allow(tenure) || SLUICE_MUTATED(kVsrZombieBuries)) (void)append_at(node, dead_letter_of(tenure));
}

void Cluster::ask_at(std::uint8_t node) {
  for (std::size_t who = 0; who < askers_.size(); ++who) ask_at(node, who);
}

void Cluster::ask_at(std::uint8_t node, std::size_t who) {
  Node& it = nodes_[node];
  if (!it.replica || !it.replica->can_prepare()) return;
  const ClientId client = asker_id(who);
  Asker& asker = askers_.at(who);
  counts.repeated_requests += asker.answered ? 0 : 1;
  if (asker.answered) asker = {.number = asker.number.next(), .answered = false};
  entry::EntryDraft draft = request_of(client, asker.number);
  if (const StoredEntry* newest = under_way(node, client)) {
    const RequestNumber number = newest->view->header().request;
    if (number == asker.number) it.waiting.push_back(newest->header.op_id());
    if (number.next() != asker.number) return;
  } else {
    const auto known = it.state.partition().clients().judge(client, asker.number, draft.header().body_checksum);
    if (!known) return;  // a primary of the past, which does not know what was answered since
    if (*known) {
      ++counts.known_requests;
      checks_.on_answered_again(client, **known);
      asker.answered = true;
      return;
    }
  }
  (void)ask_for(node, std::move(draft));
}

// Whoever waits here is answered when the entry is committed, by the primary that took it.
void Cluster::answer_clients(std::uint8_t node) {
  if (!effects_->commit) return;  // a fenced replica has no effects
  Node& it = nodes_[node];
  const Op commit = *effects_->commit;
  std::erase_if(it.waiting, [&](const OpId& entry) {
    if (entry.op > commit) return false;
    if (it.log.has(entry)) {
      checks_.on_client_answered(entry);
      ++answered_;
      const entry::EntryHeader& request = it.log.at(entry.op).view->header();
      for (std::size_t who = 0; who < askers_.size(); ++who) {
        if (request.client == asker_id(who) && request.request == askers_.at(who).number) askers_.at(who).answered = true;
      }
    }
    return true;
  });
}

}  // namespace sluice::vsr
