// SPDX-License-Identifier: Apache-2.0
// The calls that report on this node's own replicas.
#include "core/node/node_impl.hpp"

namespace sluice::node {

const std::string& Node::data_dir() const {
  return impl_->directory.path();
}

void Node::inspect_local(GroupId group, Completion<PartitionView> done) {
  std::shared_lock lock(impl_->groups_mutex);
  const auto slot = impl_->find_slot(group, lock);
  if (slot) return Impl::post_to(*slot, std::move(done), [slot = *slot](PartitionAccess, auto then) { then(slot->host->inspect()); });
  lock.unlock();
  done(fail(slot.error()));
}

}  // namespace sluice::node
