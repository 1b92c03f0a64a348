// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/handlers/cluster_view.hpp"

#include <sluice/base64.hpp>

#include "runtime/modules/kafka_api/handlers/cluster_id.hpp"

namespace sluice::kafka_api {

ClusterView::ClusterView(const Broker& broker, const Caller& caller)
    : broker_(broker), caller_(caller), members_(broker.log.members()), is_up_(members_.reachable) {}

std::string ClusterView::cluster_id() const {
  return cluster_id_text(broker_.log.cluster_id());
}

std::string cluster_id_text(U128 id) {
  ByteVector bytes;
  ByteWriter(bytes).put(id);
  std::string text = base64_encode(as_text(bytes));
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

std::vector<ClusterView::Member> ClusterView::members() const {
  std::vector<Member> out;
  out.reserve(is_up_.size());
  for (std::size_t member = 0; member < is_up_.size(); ++member)
    out.push_back({narrow<std::int32_t>(member), Broker::address_of(narrow<std::uint8_t>(member), caller_), is_up_[member]});
  return out;
}

ClusterView::Placement ClusterView::place(GroupId partition) {
  const auto leader = broker_.log.leadership({partition});
  Placement out;
  if (leader) out.epoch = leader_epoch(leader->view);
  if (leader && leader->member) {
    out.leader = *leader->member;
    is_up_.at(*leader->member) = true;
  }
  const std::size_t count = members_.reachable.size();
  for (std::size_t i = 0; i < count; ++i) {
    const std::size_t member = (partition.value() + i) % count;
    const auto id = narrow<std::int32_t>(member);
    out.replicas.push_back(id);
    if (members_.in_sync[member] || id == out.leader) {
      out.in_sync.push_back(id);
    } else if (!members_.reachable[member]) {
      out.offline.push_back(id);
    }
  }
  return out;
}

bool check_quorum(const Broker& broker, Exchange& exchange) {
  const bool has_quorum = broker.log.members().has_quorum;
  if (!has_quorum) exchange.close("this node has no quorum");
  return has_quorum;
}

}  // namespace sluice::kafka_api
