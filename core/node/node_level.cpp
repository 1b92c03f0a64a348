// SPDX-License-Identifier: Apache-2.0
// The feature level of a new catalog, and the commands that the level allows a node to forward.
#include <algorithm>
#include <future>

#include "core/node/node_impl.hpp"

namespace sluice::node {
namespace {

constexpr std::chrono::milliseconds kInitialLevelRetry{20};

}  // namespace

void Node::Impl::begin_initial_level() {
  if (initial_level_ == metadata::FeatureLevel::kInitial) return;
  Shard& shard = shard_of(kMetadataGroup);
  if (cluster) return shard.post([this] { raise_when_primary(); });
  std::promise<Result<metadata::Change>> raised;
  auto future = raised.get_future();
  shard.post([this, raised = std::move(raised)]() mutable {
    catalog->propose(metadata::RaiseFeatureLevel{initial_level_},
                     [raised = std::move(raised)](Result<metadata::Change> outcome) mutable { raised.set_value(std::move(outcome)); });
  });
  // The next catalog command tries again.
  if (auto outcome = future.get(); !outcome) warn(std::move(outcome).error().with("while", "storing the feature level"));
}

// Every member stored the level when it enrolled, so the members need not agree on it again.
void Node::Impl::raise_when_primary() {
  if (catalog && !catalog->awaits_initial_level()) return;
  const auto retry = [this] { shard_of(kMetadataGroup).after(kInitialLevelRetry, [this] { raise_when_primary(); }); };
  if (!catalog || !catalog->leads()) return retry();
  catalog->propose(metadata::RaiseFeatureLevel{initial_level_}, [retry](const Result<metadata::Change>& outcome) {
    if (!outcome) retry();
  });
}

Result<void> Node::Impl::check_forwardable(const metadata::Command& command) const {
  if (changes_only_retention(command)) return {};  // a primary of release 0.1 responds with metadata.too_new
  // The local catalog may lag. A node that requires a level has no link to an older release, so it leaves the decision to the primary.
  const metadata::FeatureLevel known = std::max(feature_level.load(), initial_level_);
  if (metadata::check_level(command, known)) return {};
  const ClusterStatus status = cluster->status();
  return metadata::check_level(command, std::max(known, status.members[status.self].levels.required));
}

}  // namespace sluice::node
