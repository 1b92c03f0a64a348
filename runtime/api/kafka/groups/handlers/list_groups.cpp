// SPDX-License-Identifier: Apache-2.0
#include <cctype>

#include "runtime/api/kafka/groups/handlers/group_service.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::string_view kClassicGroupType = "classic";

bool passes_group_filter(const std::vector<std::string>& filter, std::string_view value) {
  const auto lower = [](unsigned char c) { return std::tolower(c); };
  return filter.empty() ||
         std::ranges::any_of(filter, [&](const std::string& wanted) { return std::ranges::equal(wanted, value, {}, lower, lower); });
}

void list_local_groups(GroupCoordinator& coordinator, Call<ListGroupsRequest> call) {
  ListCall list{.scope = scope_of(*call.caller)};
  coordinator.call(&GroupTable::list, std::move(list), [call = std::move(call)](const ListResult& result) {
    // Clients ask every broker, and retry only these two errors.
    const bool retriable = result.error == GroupError::kNone || result.error == GroupError::kLoadInProgress;
    ListGroupsResponse response{.error_code = retriable ? to_code(result.error) : ErrorCode::kCoordinatorNotAvailable};
    for (const auto& [id, group] : result.groups) {
      const std::string_view state = to_string(group.membership.state);
      if (!passes_group_filter(call.request.states_filter, state) || !passes_group_filter(call.request.types_filter, kClassicGroupType))
        continue;
      response.groups.push_back({id, group.membership.protocol_type, std::string(state), std::string(kClassicGroupType)});
    }
    call.respond(response);
  });
}

}  // namespace

// An empty list is right only if there are no groups or another node lists them. During an election it would hide all of them.
void handle_list_groups(GroupService service, Call<ListGroupsRequest> call) {
  with_current_topics(service.broker, std::move(call), [service](Call<ListGroupsRequest> ready, const TopicSetPtr& topics) {
    const auto topic = topics->hidden.find(group_topic());
    if (topic == topics->hidden.end()) return ready.respond({});
    const auto leadership = service.broker.log.leadership(*topic->second.partition(0));
    const client::Members members = service.broker.log.members();
    if (leadership && leadership->member && *leadership->member != members.self && members.reachable.at(*leadership->member)) {
      return ready.respond({});
    }
    list_local_groups(service.coordinator, std::move(ready));
  });
}

}  // namespace sluice::kafka_api
