// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/lifetime.hpp"
#include "core/node/replication/entry_server.hpp"
#include "core/node/replication/group_peers.hpp"
#include "core/node/replication/peer_outbox.hpp"
#include "core/node/replication/replica_log_writer.hpp"
#include "core/node/replication/segment_repair.hpp"
#include "core/node/replication/space_gate.hpp"
#include "core/node/replication/state_transfer.hpp"
#include "core/node/replication/view_confirmation.hpp"

namespace sluice::node {

// The part of a GroupHost that exists only in a group with several replicas. It validates incoming messages, routes the replica's effects
// to the components that carry them out, tracks leadership and runs the replica's timer.
class PeerReplication {
 public:
  // Adds the recovered entries that are not known to be committed to `proposals`. Does not call the driver.
  PeerReplication(GroupPeers peers, log::EntryLog& log, StateMachine& machine, ReplicaLogWriter::Driver& driver,
                  const vsr::Replica& replica, ProposalQueue& proposals, CallTracker& calls, const Clock& clock);

  // See the GroupHost methods of the same names.
  void receive(const vsr::Message& message, const Cargo& cargo);
  void tick();
  void mend(const Error& damage);
  [[nodiscard]] bool leads() const;
  [[nodiscard]] bool lacks_space() const;
  bool pause_if_idle();
  [[nodiscard]] bool is_paused() const { return paused_; }
  void report_progress();
  // See ViewConfirmation::add.
  void confirm_view(Op op, ViewConfirmation::Done done);
  void fail_confirmations(const Error& cause) { confirmation_.fail_all(cause); }

  // Carries out everything but `effects.persist`. Calls no proposer, and does not step the replica.
  void carry_out(const vsr::Effects& effects);
  // Fails the proposals that a loss of leadership has stranded, and sets the timer.
  void after_step();
  void on_recorded(View view, View log_view);
  // Stops the replica and drops its unsent messages. The host fails the proposals.
  void on_fenced();
  // Brings the log up to date and sends the messages that may leave. Returns the highest op that may be applied.
  [[nodiscard]] Op advance();

  [[nodiscard]] bool may_append() const { return writer_.is_caught_up(); }
  // The number of times that this replica has become the leader.
  [[nodiscard]] std::uint64_t term() const { return term_; }
  // True once a peer's checkpoint is to replace the log, which requires reopening the replica.
  [[nodiscard]] bool must_reopen() const { return must_reopen_; }
  [[nodiscard]] StateTransfer& transfer() { return transfer_; }

 private:
  void track_leadership();
  [[nodiscard]] bool has_space_for(const vsr::Message& message, const entry::EntryHeader& header);
  void follow_trim(const vsr::Checkpoint& offered);
  void probe_for_trims();
  void set_timer();
  void set_confirmation_timer();
  void broadcast_probe(const vsr::RequestStartView& probe);
  void request_entries(vsr::ReplicaIndex peer, const vsr::RequestEntries& request);
  void on_read_error(const Error& error);

  log::EntryLog& log_;
  StateMachine& machine_;
  GroupDriver& driver_;
  const vsr::Replica& replica_;
  ProposalQueue& proposals_;
  const Clock& clock_;
  ReplicaLinks& links_;

  PeerOutbox outbox_;
  ReplicaLogWriter writer_;
  EntryServer server_;
  StateTransfer transfer_;
  SegmentRepair repair_;
  ViewConfirmation confirmation_;
  const std::size_t replicas_;
  SpaceGate gate_;
  const bool watches_space_;

  std::optional<entry::SharedEntry> received_entry_;  // these two are set during receive()
  Bytes received_payload_;
  bool was_leading_ = false;
  std::uint64_t term_ = 0;
  Op term_start_{};  // the newest entry when the term began; duplicate requests cannot be recognised until it is applied
  bool must_reopen_ = false;
  bool fenced_ = false;
  bool paused_ = false;
  bool confirmation_timer_set_ = false;
  bool read_error_reported_ = false;
  vsr::Instant timer_at_ = vsr::Instant::max();
  Lifetime lifetime_;
};

}  // namespace sluice::node
