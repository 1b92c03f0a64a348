// SPDX-License-Identifier: Apache-2.0
#include <cctype>

#include "runtime/modules/kafka_api/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::string_view kClassicGroupType = "classic";

bool passes_group_filter(const std::vector<std::string>& filter, std::string_view value) {
  const auto lower = [](unsigned char c) { return std::tolower(c); };
  return filter.empty() ||
         std::ranges::any_of(filter, [&](const std::string& wanted) { return std::ranges::equal(wanted, value, {}, lower, lower); });
}

GroupSnapshots visible_sink_groups(const SinkGroups& sinks, const Caller& caller) {
  GroupSnapshots groups;
  if (!scope_of(caller).all) return groups;
  for (const std::string& id : sinks.ids()) groups[id].membership = sink_membership();
  return groups;
}

// Adds the groups in `stored` that no sink hides.
void respond_with_groups(const Call<ListGroupsRequest>& call, GroupSnapshots groups, const ListResult& stored) {
  // Clients ask every broker, and retry only these two errors.
  const bool retriable = stored.error == GroupError::kNone || stored.error == GroupError::kLoadInProgress;
  ListGroupsResponse response{.error_code = retriable ? to_code(stored.error) : ErrorCode::kCoordinatorNotAvailable};
  if (stored.error != GroupError::kNone) return call.respond(response);
  groups.insert(stored.groups.begin(), stored.groups.end());
  for (const auto& [id, group] : groups) {
    const std::string_view state = to_string(group.membership.state);
    if (!passes_group_filter(call.request.states_filter, state) || !passes_group_filter(call.request.types_filter, kClassicGroupType))
      continue;
    response.groups.push_back({id, group.membership.protocol_type, std::string(state), std::string(kClassicGroupType)});
  }
  call.respond(response);
}

void list_local_groups(GroupService service, Call<ListGroupsRequest> call) {
  ListCall list{.scope = scope_of(*call.caller)};
  GroupSnapshots sinks = visible_sink_groups(service.sinks, *call.caller);
  service.coordinator.call(
      &GroupTable::list, std::move(list),
      [call = std::move(call), sinks = std::move(sinks)](const ListResult& result) { respond_with_groups(call, sinks, result); });
}

// Until there is a coordinator, the first reachable member lists the groups of sinks.
void list_without_coordinator(GroupService service, const Call<ListGroupsRequest>& call) {
  const client::Members members = service.broker.log.members();
  for (std::size_t member = 0; member < members.self; ++member) {
    if (members.reachable.at(member)) return call.respond({});
  }
  respond_with_groups(call, visible_sink_groups(service.sinks, *call.caller), {});
}

}  // namespace

// An empty list is right only if there are no groups or another node lists them. During an election it would hide all of them.
void handle_list_groups(GroupService service, Call<ListGroupsRequest> call) {
  with_current_topics(service.broker, std::move(call), [service](Call<ListGroupsRequest> ready, const TopicSetPtr& topics) {
    const auto topic = topics->hidden.find(group_topic());
    if (topic == topics->hidden.end()) return list_without_coordinator(service, ready);
    if (is_coordinated_elsewhere(service.broker, topic->second)) return ready.respond({});
    list_local_groups(service, std::move(ready));
  });
}

}  // namespace sluice::kafka_api
