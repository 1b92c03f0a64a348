// SPDX-License-Identifier: Apache-2.0
// Keeps the options of open partitions equal to those in the catalog.
#include <algorithm>
#include <utility>

#include "core/node/node_impl.hpp"

namespace sluice::node {

void Node::Impl::update_options(const SlotPtr& slot, const metadata::Topic& topic) {
  if (slot->topic == topic.options) return;
  slot->set_topic(topic.options);
  slot->shard->post([slot, options = topic.options] {
    if (slot->host) slot->host->set_options(options);
  });
}

void Node::Impl::confirm_retention(const std::weak_ptr<GroupSlot>& partition, const metadata::TopicName& name) {
  const auto reply = [this, partition, name](bool caught_up) {
    const SlotPtr slot = partition.lock();
    if (!slot) return;
    const metadata::Topic* topic = caught_up && catalog ? catalog->catalog().find(name) : nullptr;
    const bool confirmed = topic != nullptr && std::ranges::binary_search(topic->groups, slot->directory.group);
    if (confirmed) update_options(slot, *topic);
    slot->shard->post([slot, confirmed] {
      if (slot->host) slot->host->on_retention_confirmed(confirmed);
    });
  };
  shard_of(kMetadataGroup).post([this, reply] {
    catalog_agent->barrier([reply](const Result<void>& current) { reply(current.has_value()); });
  });
}

}  // namespace sluice::node
