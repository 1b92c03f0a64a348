// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "core/node/replication/group_peers.hpp"
#include "core/vsr/outbox.hpp"

namespace sluice::node {

[[nodiscard]] inline Cargo cargo_of(const entry::SharedEntry& entry) {
  return {entry.view.bytes(), entry.owner};
}

// Holds each outgoing message until the state that it vouches for is durable (its gate is open), and then sends it.
class PeerOutbox {
 public:
  PeerOutbox(ReplicaLinks& links, vsr::ReplicaIndex self) : links_(links), self_(self) {}

  [[nodiscard]] vsr::ReplicaIndex self() const { return self_; }
  // A state record with these views has become durable.
  void on_recorded(View view, View log_view);
  [[nodiscard]] bool is_open(const vsr::Gate& gate) const { return vsr::judge(gate, proof_) == vsr::Passage::kOpen; }
  // Copies the headers that the message points to.
  void hold(const vsr::Send& send, Cargo cargo = {});
  // Sends the messages whose gates are open, given that the log is durable up to `durable` in `epoch`.
  void release(Op durable, vsr::LogEpoch epoch);
  void clear() { held_.clear(); }

 private:
  struct Held {
    vsr::ReplicaIndex to;
    vsr::Gate gate;
    vsr::Message message;
    std::vector<vsr::Header> headers;  // the message points here
    Cargo cargo;
  };

  ReplicaLinks& links_;
  vsr::ReplicaIndex self_;
  vsr::Outbox<Held> held_;
  vsr::Proof proof_;
};

}  // namespace sluice::node
