// SPDX-License-Identifier: Apache-2.0
// Keeps the retention settings of open partitions equal to those in the catalog.
#include <utility>

#include "core/node/node_impl.hpp"

namespace sluice::node {

void Node::Impl::update_retention(const SlotPtr& slot, const metadata::Topic& topic) {
  if (slot->retention == topic.options.retention) return;
  slot->retention = topic.options.retention;
  slot->shard->post([slot, retention = slot->retention] {
    if (slot->host) slot->host->set_retention(retention);
  });
}

void Node::Impl::confirm_retention(const std::weak_ptr<GroupSlot>& partition, const metadata::TopicName& name) {
  const auto reply = [this, partition, name](bool caught_up) {
    const SlotPtr slot = partition.lock();
    if (!slot) return;
    const metadata::Topic* topic = caught_up && catalog ? catalog->catalog().find(name) : nullptr;
    const bool confirmed = topic != nullptr && topic->incarnation == slot->directory.incarnation;
    if (confirmed) update_retention(slot, *topic);
    slot->shard->post([slot, confirmed] {
      if (slot->host) slot->host->on_retention_confirmed(confirmed);
    });
  };
  // An empty request is a barrier. ReplicaAgent::barrier() would accept a stale catalog while there is no quorum.
  shard_of(kMetadataGroup).post([this, reply] {
    catalog_agent->submit({}, true, [reply](const Result<Committed>& result) { reply(result.has_value()); });
  });
}

}  // namespace sluice::node
