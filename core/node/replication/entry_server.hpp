// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "core/base/lifetime.hpp"
#include "core/log/entry_log.hpp"
#include "core/node/group/group_driver.hpp"
#include "core/node/group/proposal_queue.hpp"
#include "core/node/replication/peer_outbox.hpp"

namespace sluice::node {

inline constexpr std::uint64_t kServedBytesMax = 4U << 20;  // per request; at least one entry is sent

// Responds to peers that request entries. Unapplied entries come from memory, so that disk damage cannot withhold them.
class EntryServer {
 public:
  EntryServer(log::EntryLog& log, GroupDriver& driver, const ProposalQueue& proposals, PeerOutbox& outbox,
              std::function<void(const Error&)> on_read_error)
      : log_(log), driver_(driver), proposals_(proposals), outbox_(outbox), on_read_error_(std::move(on_read_error)) {}

  // Ignores the request while its gate is shut or a read for that peer is in progress. The peer repeats it.
  void serve(const vsr::Serving& request);

 private:
  using Entries = std::vector<entry::SharedEntry>;

  void read(const vsr::Serving& request, std::uint64_t bytes_max);
  void on_read(vsr::Serving request, std::uint64_t bytes_max, const Result<Entries>& found);

  log::EntryLog& log_;
  GroupDriver& driver_;
  const ProposalQueue& proposals_;
  PeerOutbox& outbox_;
  std::function<void(const Error&)> on_read_error_;
  std::array<bool, vsr::kReplicasMax> reading_{};  // by peer
  bool inside_serve_ = false;                      // the driver is in the middle of a step, and drains afterwards
  Lifetime lifetime_;
};

}  // namespace sluice::node
