// SPDX-License-Identifier: Apache-2.0
// The file `member` in the data directory of a cluster node. See docs/internals/cluster.md.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/metadata/feature_level.hpp"
#include "core/storage/storage.hpp"
#include "core/vsr/peer_lives.hpp"

namespace sluice::node {

// A node's place in its cluster. Addresses are not part of it, so they may change.
struct MemberSeat {
  std::string cluster{};
  std::vector<std::string> members{};
  std::uint8_t self = 0;
  friend bool operator==(const MemberSeat&, const MemberSeat&) = default;
};

// The newest start of a peer that this node has been connected to. All zero if there was none.
struct KnownStart {
  std::uint64_t disk = 0;
  vsr::Generation generation{};
  std::uint64_t nonce = 0;
  friend bool operator==(const KnownStart&, const KnownStart&) = default;
};

struct MemberState {
  MemberSeat seat{};
  U128 cluster_id{};         // zero until a peer has supplied it
  std::uint64_t origin = 0;  // set by `cluster grow`, so that separately grown copies refuse each other
  std::uint64_t disk = 0;    // increases each time the node joins with an empty data directory
  // An earlier disk of this node may have held the groups created up to this catalog op. vsr::kEverything: not known yet.
  Op member_since{};
  vsr::Life life{};
  bool start_used = true;  // whether the newest start in `life` has been connected to a peer
  std::array<KnownStart, vsr::kReplicasMax> peers{};
  // A release without this level can neither open the data directory nor connect to this node.
  metadata::FeatureLevel required_level = metadata::FeatureLevel::kInitial;

  [[nodiscard]] bool is_enrolled() const { return cluster_id != U128{}; }
};

// The same encoding is the bus handshake's hello and the body of a welcome frame.
[[nodiscard]] ByteVector encode_member(const MemberState& state);
[[nodiscard]] Result<MemberState> decode_member(Bytes bytes);

// Returns nothing if the directory does not belong to a cluster. [blocking]
[[nodiscard]] Result<std::optional<MemberState>> read_member_file(storage::Storage& storage, const std::string& data_dir);
[[nodiscard]] Result<void> write_member_file(storage::Storage& storage, const std::string& data_dir, const MemberState& state);

[[nodiscard]] std::string to_string(const MemberSeat& seat);

}  // namespace sluice::node
