// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "core/base/random.hpp"
#include "core/bus/bus.hpp"
#include "core/node/cluster/member_file.hpp"
#include "core/node/disk/data_directory.hpp"

namespace sluice::node {

struct ClusterOptions {
  bus::Options bus{};  // the node sets `config_epoch` and `hello`
  // Receives lines for the operator's log. Called on the node's threads, which it must not block.
  std::function<void(const std::string&)> on_event{};

  [[nodiscard]] MemberSeat seat() const;
};

// Keeps the member file of a running node and decides which peers may connect. A peer is refused if its data directory has forgotten a
// start that this node remembers, because it may also have forgotten votes and acknowledgements. Thread-safe; calls may write the file.
class Membership {
 public:
  // Checks that the directory and `options` agree. Returns null for a standalone node (`options` is null). On a node's first start, blocks
  // until a peer supplies the cluster id. Errors: node.membership, node.stale_directory, those of the bus.
  [[nodiscard]] static Result<std::unique_ptr<Membership>> open(storage::Storage& storage, DataDirectory& directory,
                                                                const ClusterOptions* options,
                                                                const std::function<void(Error)>& on_warning);

  Membership(storage::Storage& storage, std::string data_dir, MemberState state)
      : storage_(storage), data_dir_(std::move(data_dir)), state_(std::move(state)), required_level_(state_.required_level) {}

  // Records this start. Call once, before connecting.
  [[nodiscard]] Result<void> begin_start(Random& random);
  [[nodiscard]] Result<void> admit(bus::PeerIndex peer, Bytes hello);
  // Records that a peer found this directory stale. Returns the error that stops the node.
  [[nodiscard]] Error mark_stale();
  // Ends a join: groups created after `catalog_head` cannot have been on an earlier disk.
  [[nodiscard]] Result<void> complete_join(Op catalog_head);
  // Durably shuts out releases without `level`. The required level never decreases.
  [[nodiscard]] Result<void> require_level(metadata::FeatureLevel level);

  [[nodiscard]] MemberState state() const;
  // Does not wait for a write of the file, unlike state().
  [[nodiscard]] metadata::FeatureLevel required_level() const { return required_level_; }
  // The body of the welcome frame.
  [[nodiscard]] ByteVector welcome() const;
  [[nodiscard]] bus::Options bus_options(const ClusterOptions& options) const;

 private:
  [[nodiscard]] Result<void> enroll(const ClusterOptions& options, const std::function<void(Error)>& on_warning);
  [[nodiscard]] Result<void> update(const std::function<void(MemberState&)>& change);

  storage::Storage& storage_;
  const std::string data_dir_;
  mutable std::mutex mutex_;
  MemberState state_;
  std::atomic<metadata::FeatureLevel> required_level_;
};

}  // namespace sluice::node
