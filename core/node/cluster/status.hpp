// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/error.hpp"
#include "core/base/ids.hpp"
#include "core/bus/bus.hpp"
#include "core/metadata/feature_level.hpp"

namespace sluice::node {

// One group as the local replica sees it.
struct ReplicaStatus {
  std::string name{};        // "stream/topic/index" or "catalog"
  std::string_view state{};  // primary, backup, electing, recovering, rebuilding or failed
  View view{};
  std::uint8_t primary = 0;
  Op applied{};
  std::uint64_t lag = 0;  // entries known to be committed and not applied here
  bool idle = false;
  bool caught_up = false;
  std::optional<Error> problem{};  // needs an operator
};

// The defaults describe release 0.1, which reports no levels.
struct MemberLevels {
  metadata::FeatureLevel supported = metadata::FeatureLevel::kInitial;  // the newest level of the member's release
  metadata::FeatureLevel required = metadata::FeatureLevel::kInitial;   // see MemberState::required_level
  friend bool operator==(const MemberLevels&, const MemberLevels&) = default;
};

// From the member's recent heartbeats. Empty without any.
struct MemberReadings {
  std::optional<std::uint64_t> free_bytes{};                // release 0.1 does not report it
  std::optional<std::chrono::microseconds> clock_offset{};  // from the cluster's time; positive if the member is ahead
  bool wrong_clock = false;
};

struct MemberStatus {
  std::string name{};
  std::string address{};
  bool reachable = false;
  bool has_space = true;
  bool draining = false;
  bool caught_up = false;
  bus::PeerStats link{};
  MemberLevels levels{};      // current only while the member is reachable
  bool has_cut_link = false;  // for some seconds; see PeerHealth
  MemberReadings readings{};
  bool in_sync = false;  // see PeerHealth
};

struct ClusterStatus {
  std::string name{};
  std::uint8_t self = 0;
  bool has_quorum = false;
  std::vector<MemberStatus> members{};
  metadata::FeatureLevel feature_level = metadata::FeatureLevel::kInitial;  // of the local catalog replica
};

}  // namespace sluice::node
