// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/admin/group_routes.hpp"

#include "core/client/answer.hpp"
#include "core/client/client.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/seek_target.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/kafka_api/groups/admin/errc.hpp"
#include "runtime/modules/kafka_api/groups/admin/group_report.hpp"
#include "runtime/modules/kafka_api/groups/coordinator.hpp"

namespace sluice::kafka_api {
namespace json = boost::json;
namespace {

constexpr std::chrono::seconds kGroupLoadWait{3};
constexpr std::chrono::seconds kGroupCallTimeout{10};
constexpr std::chrono::seconds kGroupMetricsTimeout{2};

std::unexpected<Error> no_such_group(const std::string& group) {
  return fail(GroupErrc::kNotFound, fmt::format("consumer group '{}' does not exist", printable(group)));
}

std::unexpected<Error> group_in_use(const std::string& group) {
  return fail(GroupErrc::kActive, fmt::format("consumer group '{}' has active members", printable(group)));
}

class GroupRoutes {
 public:
  GroupRoutes(GroupCoordinator& coordinator, client::Client& client) : coordinator_(coordinator), client_(client) {}

  Result<http::Response> list(const http::Request& /*request*/) {
    json::array rows;
    SLUICE_TRY(const bool stored, has_topic());
    if (stored) {
      SLUICE_TRY(const ListResult found, ask(&GroupTable::list, ListCall{.detailed = true}, {}));
      SLUICE_TRY(const TopicsByName topics, all_topics());
      for (const auto& [id, group] : found.groups) rows.push_back(group_summary_json(id, group, topics));
    }
    return http::json_response(json::object{{"groups", std::move(rows)}});
  }

  Result<http::Response> describe(const http::Request& request) {
    const std::string& id = request.parameters.at("group");
    SLUICE_TRY(const GroupSnapshot group, existing(id));
    SLUICE_TRY(const TopicsByName topics, all_topics());
    return http::json_response(group_json(id, group, topics));
  }

  Result<http::Response> remove(const http::Request& request) {
    SLUICE_TRY(const auto body, http::body_object(request, {"topic", "dry_run"}));
    SLUICE_TRY(const auto topic, http::string_field(body, "topic"));
    SLUICE_TRY(const auto dry_run, http::bool_field(body, "dry_run"));
    const std::string& id = request.parameters.at("group");
    SLUICE_TRY(const GroupSnapshot group, existing(id));
    std::vector<OffsetKey> keys;
    for (const auto& [key, value] : group.offsets) {
      if (!topic || client::to_string(key.topic) == *topic) keys.push_back(key);
    }
    if (topic && keys.empty()) {
      return fail(GroupErrc::kNotFound, fmt::format("consumer group '{}' has no offsets for '{}'", printable(id), printable(*topic)));
    }
    if (!topic && !group.membership.members.empty()) return group_in_use(id);
    const bool done = !dry_run.value_or(false);
    if (done && topic) SLUICE_CHECK(ask(&GroupTable::delete_offsets, DeleteOffsetsCall{{id}, keys}, id));
    if (done && !topic) SLUICE_CHECK(ask(&GroupTable::delete_group, GroupCaller{id}, id));
    return http::json_response(json::object{{"name", id}, {"done", done}, {"offsets", keys.size()}});
  }

  Result<http::Response> reset(const http::Request& request) {
    SLUICE_TRY(const auto body, http::body_object(request, {"to", "offset", "time", "topic", "partition", "dry_run"}));
    SLUICE_TRY(const pipeline::SeekTarget target, http::seek_target(body));
    SLUICE_TRY(const auto dry_run, http::bool_field(body, "dry_run"));
    const std::string& id = request.parameters.at("group");
    // With a topic, a reset can also set the start of a new group.
    Result<GroupSnapshot> group = existing(id);
    if (!group && group.error().is(GroupErrc::kNotFound) && target.topic) group = GroupSnapshot();
    if (!group) return fail(std::move(group).error());
    if (!group->membership.members.empty()) return group_in_use(id);
    SLUICE_TRY(CommitCall commit, plan_reset(*group, target));
    json::array rows;
    for (const CommitCall::Item& item : commit.items) {
      const auto before = group->offsets.find(item.key);
      const bool had_offset = before != group->offsets.end() && before->second.incarnation == item.value.incarnation;
      rows.push_back(json::object{{"topic", client::to_string(item.key.topic)},
                                  {"partition", item.key.partition},
                                  {"previous_offset", had_offset ? json::value(before->second.offset) : json::value()},
                                  {"offset", item.value.offset}});
    }
    const bool done = !dry_run.value_or(false);
    if (done) {
      commit.from.caller.group = id;
      SLUICE_CHECK(coordinator_.create_topic());
      SLUICE_CHECK(ask(&GroupTable::commit, std::move(commit), id));
    }
    return http::json_response(json::object{{"name", id}, {"done", done}, {"partitions", std::move(rows)}});
  }

  // Empty except on the coordinator. A scrape does not wait for a load.
  std::string metrics() {
    const auto found = wait_for(&GroupTable::list, ListCall{.detailed = true}, kGroupMetricsTimeout);
    if (!found || found->groups.empty()) return {};
    const auto topics = all_topics();
    return topics ? group_metrics(found->groups, *topics) : std::string();
  }

 private:
  Result<bool> has_topic() {
    SLUICE_TRY(const auto partition, coordinator_.find_topic());
    return partition.has_value();
  }

  Result<TopicsByName> all_topics() {
    SLUICE_TRY(auto listed, client_.list_topics());
    TopicsByName topics;
    for (client::TopicInfo& topic : listed) {
      client::TopicName name = topic.name;
      topics.emplace(std::move(name), std::move(topic));
    }
    return topics;
  }

  Result<GroupSnapshot> existing(const std::string& id) {
    SLUICE_TRY(const bool stored, has_topic());
    if (!stored) return no_such_group(id);
    SLUICE_TRY(DescribeResult found, ask(&GroupTable::describe, GroupCaller{id}, id));
    if (found.group.membership.state == GroupState::kDead) return no_such_group(id);
    return std::move(found.group);
  }

  Result<CommitCall> plan_reset(const GroupSnapshot& group, const pipeline::SeekTarget& target) {
    SLUICE_TRY(const TopicsByName topics, all_topics());
    const auto lags = partition_lags(group, topics);
    CommitCall commit;
    for (const auto& [name, topic] : topics) {
      for (const client::PartitionInfo& partition : topic.partitions) {
        const OffsetKey key{name, narrow<std::int32_t>(partition.index.value())};
        const bool selected = target.topic ? name == *target.topic : lags.contains(key);
        if (!selected || target.partition.value_or(partition.index) != partition.index) continue;
        SLUICE_TRY(const Offset offset, resolve(target, name, partition));
        commit.items.push_back({key,
                                {.incarnation = topic.incarnation, .offset = narrow<std::int64_t>(offset.value())},
                                partition.first_offset,
                                partition.gaps});
      }
    }
    if (!commit.items.empty()) return commit;
    return fail(sluice::Errc::kNotFound, target.topic || target.partition ? "the topic or partition to reset does not exist"
                                                                          : "the consumer group has no offsets; name a topic to reset");
  }

  Result<Offset> resolve(const pipeline::SeekTarget& target, const client::TopicName& topic, const client::PartitionInfo& partition) {
    if (partition.refused) return fail(*partition.refused);
    if (const auto* time = std::get_if<TimestampUs>(&target.to)) return client_.offset_for_time(partition.ref, *time);
    const auto* offset = std::get_if<Offset>(&target.to);
    if (offset == nullptr)
      return std::holds_alternative<config::StartEarliest>(target.to) ? partition.first_offset : partition.stable_offset();
    if (*offset >= partition.first_offset && *offset <= partition.next_offset) return *offset;
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("offset {} is outside partition {} of {}; use {} to {}", offset->value(), partition.index.value(),
                            client::to_string(topic), partition.first_offset.value(), partition.next_offset.value()));
  }

  template <typename Parameter, typename T>
  Result<T> wait_for(void (GroupTable::*method)(Parameter, GroupReply<T>), std::remove_cvref_t<Parameter> call,
                     std::chrono::seconds timeout) {
    return client::Answer<T>::wait(timeout, [&](auto done) { coordinator_.call(method, std::move(call), std::move(done)); });
  }

  // Turns the first error of the result into an Error.
  template <typename Parameter, typename T>
  Result<T> ask(void (GroupTable::*method)(Parameter, GroupReply<T>), std::remove_cvref_t<Parameter> call, const std::string& id) {
    coordinator_.await_load(kGroupLoadWait);
    SLUICE_TRY(T result, wait_for(method, std::move(call), kGroupCallTimeout));
    SLUICE_CHECK(check(result.error, id));
    if constexpr (std::same_as<T, GroupBatchStatus>) {
      for (const GroupError error : result.items) SLUICE_CHECK(check(error, id));
    }
    return result;
  }

  Result<void> check(GroupError error, const std::string& id) {
    switch (error) {
      case GroupError::kNone:
        return {};
      case GroupError::kGroupIdNotFound:
        return no_such_group(id);
      case GroupError::kInvalidGroupId:
        return fail(http::Errc::kBadRequest, fmt::format("a group name must be 1 to {} bytes of UTF-8", GroupLimits().name_bytes));
      case GroupError::kNonEmptyGroup:
      case GroupError::kUnknownMemberId:
      case GroupError::kGroupSubscribedToTopic:
        return group_in_use(id);
      case GroupError::kInvalidCommitOffsetSize:
        return fail(sluice::Errc::kLimit, "the coordinator has reached its limit of groups or offsets; delete unused groups");
      case GroupError::kNotCoordinator:
        return fail(GroupErrc::kNotCoordinator, "the group coordinator is not reachable");
      default:
        return fail(GroupErrc::kUnavailable, fmt::format("the group coordinator is unavailable: {}", coordinator_.problem()));
    }
  }

  GroupCoordinator& coordinator_;
  client::Client& client_;
};

}  // namespace

void add_group_routes(http::Router& router, GroupCoordinator& coordinator, client::Client& client) {
  const auto routes = std::make_shared<GroupRoutes>(coordinator, client);
  const auto add = [&](const char* method, const char* pattern, decltype(&GroupRoutes::list) handle) {
    router.add({.method = method, .pattern = pattern, .handler = http::answer_with(std::bind_front(handle, routes))});
  };
  add("GET", "/api/v1/groups", &GroupRoutes::list);
  add("GET", "/api/v1/groups/{group}", &GroupRoutes::describe);
  add("DELETE", "/api/v1/groups/{group}", &GroupRoutes::remove);
  add("POST", "/api/v1/groups/{group}/reset", &GroupRoutes::reset);
  router.for_each_route([&](http::Route& route) {
    if (route.pattern != "/metrics") return;
    route.handler = [routes, others = std::move(route.handler)](const http::Request& request) {
      http::Response response = others(request);
      if (response.status == 200) response.body += routes->metrics();
      return response;
    };
  });
}

}  // namespace sluice::kafka_api
