// SPDX-License-Identifier: Apache-2.0
#include "core/node/cluster/membership.hpp"

#include <algorithm>
#include <future>

#include "core/base/clock.hpp"
#include "core/node/cluster/wire.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

Error stale_directory(const std::string& node) {
  return {Errc::kStaleDirectory, fmt::format("the data directory of node '{}' is older than its peers remember: it was restored, copied or "
                                             "initialized again. Run `sluice cluster replace` on that node",
                                             node)};
}

KnownStart newest_start(const MemberState& state) {
  return {state.disk, state.life.generation(), state.life.nonce(state.life.generation())};
}

Result<void> check_seat(const DataDirectory& directory, const std::optional<MemberState>& state, const ClusterOptions* options) {
  const auto refuse = [&](const std::string& why) {
    return fail(Errc::kMembership, fmt::format("data directory '{}' {}", directory.path(), why));
  };
  if (!state) {
    if (directory.is_replicated()) return refuse("belongs to a cluster, but its file 'member' is missing. Run `sluice cluster replace`");
    if (options == nullptr) return {};
    if (!directory.is_new()) return refuse("holds the data of a standalone node. Run `sluice cluster grow` to make it a cluster member");
    return refuse("is not initialized. Run `sluice cluster init` for a new cluster, or `sluice cluster join` to replace a lost disk");
  }
  if (options == nullptr) {
    return refuse(
        fmt::format("belongs to {}. Restore the [cluster] table, or see `sluice cluster recover --help`", to_string(state->seat)));
  }
  if (state->seat != options->seat()) {
    return refuse(fmt::format("belongs to {}, but [cluster] describes {}. Correct [cluster], or run `sluice cluster grow` to add members",
                              to_string(state->seat), to_string(options->seat())));
  }
  if (state->life.refused()) return fail(stale_directory(state->seat.members[state->seat.self]));
  return {};
}

}  // namespace

MemberSeat ClusterOptions::seat() const {
  MemberSeat out{.cluster = bus.cluster, .self = bus.self};
  for (const auto& member : bus.members) out.members.push_back(member.name);
  return out;
}

Result<std::unique_ptr<Membership>> Membership::open(storage::Storage& storage, DataDirectory& directory, const ClusterOptions* options,
                                                     const std::function<void(Error)>& on_warning) {
  std::optional<MemberState> state;
  if (directory.has_member_file()) {
    SLUICE_TRY(state, read_member_file(storage, directory.path()));
  }
  SLUICE_CHECK(check_seat(directory, state, options));
  if (!state) return nullptr;
  auto membership = std::make_unique<Membership>(storage, directory.path(), *state);
  if (!state->is_enrolled()) SLUICE_CHECK(membership->enroll(*options, on_warning));
  if (!directory.is_replicated()) SLUICE_CHECK(directory.reformat(membership->state().cluster_id, true));
  return membership;
}

Result<void> Membership::enroll(const ClusterOptions& options, const std::function<void(Error)>& on_warning) {
  std::promise<MemberState> welcomed;
  std::future<MemberState> welcome = welcomed.get_future();
  bool answered = false;
  bus::Callbacks callbacks;
  callbacks.on_warning = on_warning;
  callbacks.admit = [&](bus::PeerIndex, Bytes hello) -> Result<void> {
    SLUICE_TRY(const MemberState peer, decode_member(hello));
    return require_level(peer.required_level);
  };
  callbacks.on_frame = [&](bus::PeerIndex, std::uint8_t type, const ByteVector& body) {
    if (static_cast<FrameType>(type) != FrameType::kWelcome) return;
    if (auto peer = decode_member(body); peer && !std::exchange(answered, true)) welcomed.set_value(*std::move(peer));
  };
  SLUICE_TRY(const auto link, bus::Bus::open(bus_options(options), std::move(callbacks)));
  if (options.on_event) {
    options.on_event(
        fmt::format("waiting for a running member of the cluster; a new cluster needs node '{}' to start", options.bus.members[0].name));
  }
  link->start();
  const MemberState peer = welcome.get();
  link->stop();
  return update([&](MemberState& state) {
    state.cluster_id = peer.cluster_id;
    state.origin = peer.origin;
    state.peers = peer.peers;
    state.peers.at(peer.seat.self) = newest_start(peer);
    // A grown cluster had records before this node was initialized, so the node joins it whichever command prepared the directory.
    if (peer.origin != 0) state.member_since = vsr::kEverything;
    // The clock covers an earlier join that this peer did not see.
    const auto now = static_cast<std::uint64_t>(std::max<std::int64_t>(system_clock().wall().value(), 0));
    if (state.member_since != Op(0)) state.disk = std::max(peer.peers.at(state.seat.self).disk + 1, now);
  });
}

Result<void> Membership::begin_start(Random& random) {
  // A start that reached no peer is reused. Otherwise repeated starts would push out the start that the peers remember.
  return update([&](MemberState& state) {
    if (std::exchange(state.start_used, false)) state.life.begin(random.next());
  });
}

Result<void> Membership::admit(bus::PeerIndex peer, Bytes hello) {
  SLUICE_TRY(const MemberState other, decode_member(hello));
  if (!other.is_enrolled()) return {};  // it only waits for the welcome frame
  const MemberState own = state();
  const std::string& name = own.seat.members.at(peer);
  if (own.life.refused()) return fail(Errc::kStopped, "the node is shutting down");
  if (other.cluster_id != own.cluster_id || other.origin != own.origin) {
    return fail(Errc::kMembership,
                fmt::format("the data directories of nodes '{}' and '{}' belong to different clusters with the same name. Run "
                            "`sluice cluster replace` on the node that has the wrong data",
                            name, own.seat.members[own.seat.self]));
  }
  const KnownStart& known = own.peers.at(peer);
  if (other.disk < known.disk || (other.disk == known.disk && !other.life.knows(known.generation, known.nonce))) {
    return fail(stale_directory(name));
  }
  return update([&](MemberState& state) {
    state.start_used = true;
    state.peers.at(peer) = newest_start(other);
    state.required_level = std::max(state.required_level, other.required_level);
  });
}

Error Membership::mark_stale() {
  const MemberSeat seat = state().seat;
  Error error = stale_directory(seat.members[seat.self]);
  if (auto stored = update([](MemberState& state) { state.life.refuse(); }); !stored) error.with("also", stored.error().message());
  return error;
}

Result<void> Membership::complete_join(Op catalog_head) {
  // Op 0 would mean a founding member.
  return update([&](MemberState& state) { state.member_since = std::min(state.member_since, std::max(catalog_head, Op(1))); });
}

Result<void> Membership::require_level(metadata::FeatureLevel level) {
  return update([&](MemberState& state) { state.required_level = std::max(state.required_level, level); });
}

// Has no level, so that a joining node of any release can read it. Release 0.1 then logs why its handshake fails.
ByteVector Membership::welcome() const {
  MemberState own = state();
  own.required_level = metadata::FeatureLevel::kInitial;
  return encode_member(own);
}

MemberState Membership::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

bus::Options Membership::bus_options(const ClusterOptions& options) const {
  bus::Options out = options.bus;
  out.config_epoch = out.members.size();  // growing is the only reconfiguration
  out.hello = encode_member(state());
  return out;
}

Result<void> Membership::update(const std::function<void(MemberState&)>& change) {
  const std::lock_guard lock(mutex_);
  MemberState next = state_;
  change(next);
  if (encode_member(next) == encode_member(state_)) return {};
  SLUICE_CHECK(write_member_file(storage_, data_dir_, next));
  state_ = std::move(next);
  required_level_ = state_.required_level;
  return {};
}

}  // namespace sluice::node
