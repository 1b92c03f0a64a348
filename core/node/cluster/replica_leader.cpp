// SPDX-License-Identifier: Apache-2.0
// The calls of ReplicaAgent that serve clients which find the primary by themselves.
#include "core/log/errc.hpp"
#include "core/metadata/topic.hpp"
#include "core/node/cluster/replica_agent.hpp"
#include "core/node/errc.hpp"

namespace sluice::node {
namespace {

// The published word: the view in the low half, then the primary and two flags.
constexpr int kPrimaryShift = 32;
constexpr std::uint64_t kHasPrimaryBit = 1ULL << 40;
constexpr std::uint64_t kIsLocalBit = 1ULL << 41;

}  // namespace

Result<void> ReplicaAgent::check_leader(std::optional<View> view, bool appends) {
  if (detached_) return fail(*detached_);
  if (!host_->leads()) return fail(host_->refusal());
  if (view && *view != host_->view()) return fail(Errc::kNotPrimary, "the request is for another view");
  if (!peers_.health.has_quorum) return fail(Errc::kNoQuorum, fmt::format("{}: this node has no quorum", name_));
  if (!appends) return {};
  if (!peers_.health.quorum_has_space && !name_.starts_with(metadata::kInternalStream))
    return fail(log::Errc::kStorageFull, "too few nodes have free disk space to store new records. See `sluice cluster status`");
  wake();
  return {};
}

void ReplicaAgent::publish_leadership() {
  std::uint64_t word = 0;
  if (host_ != nullptr) {
    word = host_->view().value() | std::uint64_t{replica().primary().value()} << kPrimaryShift;
    if (replica().status() == vsr::Status::kNormal) word |= kHasPrimaryBit;
    if (host_->leads() && peers_.health.has_quorum) word |= kIsLocalBit;
  }
  leadership_.store(word, std::memory_order_release);
}

Leadership ReplicaAgent::leadership() const {
  const std::uint64_t word = leadership_.load(std::memory_order_acquire);
  Leadership out{.view = View(static_cast<std::uint32_t>(word)), .is_local = (word & kIsLocalBit) != 0};
  if ((word & kHasPrimaryBit) != 0) out.member = static_cast<std::uint8_t>(word >> kPrimaryShift);
  return out;
}

}  // namespace sluice::node
