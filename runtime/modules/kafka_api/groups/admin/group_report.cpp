// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/admin/group_report.hpp"

#include <boost/json.hpp>

#include "runtime/api/metrics/families.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::kafka_api {
namespace json = boost::json;
namespace {

json::value text_or_null(const std::string* text) {
  return text == nullptr || text->empty() ? json::value() : json::value(printable(*text));
}

json::object summary_of(const std::string& id, const GroupMembership& membership, const std::map<OffsetKey, PartitionLag>& lags) {
  std::set<std::string> topics;
  std::uint64_t records = 0;
  std::uint64_t expired = 0;
  std::size_t unknown = 0;
  for (const auto& [key, lag] : lags) {
    topics.insert(client::to_string(key.topic));
    records += lag.records().value_or(0);
    expired += lag.expired();
    if (!lag.records()) ++unknown;
  }
  return {{"name", id},
          {"state", to_string(membership.state)},
          {"protocol_type", text_or_null(&membership.protocol_type)},
          {"protocol", text_or_null(&membership.protocol)},
          {"generation", membership.generation},
          {"member_count", membership.members.size()},
          {"topics", json::value_from(topics)},
          {"lag_records", records},
          {"unknown_lag_partitions", unknown},
          {"expired_records", expired}};
}

json::object partition_lag_json(const OffsetKey& key, const PartitionLag& lag) {
  const auto records = lag.records();
  return {{"topic", client::to_string(key.topic)},
          {"partition", key.partition},
          {"committed_offset", lag.committed == nullptr ? json::value() : json::value(lag.committed->offset)},
          {"committed_at", lag.committed == nullptr ? json::value() : json::value(format_rfc3339(lag.committed->committed_at))},
          {"first_offset", lag.log == nullptr ? json::value() : json::value(lag.log->first_offset.value())},
          {"next_offset", lag.log == nullptr ? json::value() : json::value(lag.log->next_offset.value())},
          {"lag_records", records ? json::value(*records) : json::value()},
          {"expired_records", lag.expired()},
          {"member_id", text_or_null(lag.member_id)}};
}

}  // namespace

json::object group_summary_json(const std::string& id, const GroupSnapshot& group, const TopicsByName& topics) {
  return summary_of(id, group.membership, partition_lags(group, topics));
}

json::object group_json(const std::string& id, const GroupSnapshot& group, const TopicsByName& topics) {
  const auto lags = partition_lags(group, topics);
  json::array members;
  for (const auto& [member_id, member] : group.membership.members) {
    members.push_back(json::object{{"member_id", member_id},
                                   {"instance_id", text_or_null(member.instance_id ? &*member.instance_id : nullptr)},
                                   {"client_id", printable(member.client_id)},
                                   {"host", member.client_host}});
  }
  json::array partitions;
  for (const auto& [key, lag] : lags) partitions.push_back(partition_lag_json(key, lag));
  json::object out = summary_of(id, group.membership, lags);
  out["members"] = std::move(members);
  out["partitions"] = std::move(partitions);
  return out;
}

std::string group_metrics(const GroupSnapshots& groups, const TopicsByName& topics) {
  metrics::Families out;
  const auto members = out.gauge("sluice_consumer_group_members", "Members of the Kafka consumer group.");
  const auto rebalancing = out.gauge("sluice_consumer_group_rebalancing", "1 while the group rebalances.");
  const auto committed = out.gauge("sluice_consumer_group_committed_offset", "The next offset that the group will read.");
  const auto records = out.gauge("sluice_consumer_group_lag_records", "Records in the log after the committed offset.");
  const auto expired = out.counter("sluice_consumer_group_expired_records_total", "Records deleted before the group committed them.");
  for (const auto& [id, group] : groups) {
    const GroupState state = group.membership.state;
    out.add(members, {{"group", id}}, group.membership.members.size());
    out.add(rebalancing, {{"group", id}}, state == GroupState::kPreparingRebalance || state == GroupState::kCompletingRebalance ? 1 : 0);
    for (const auto& [key, lag] : partition_lags(group, topics)) {
      if (lag.committed == nullptr) continue;
      const metrics::Labels labels{{"group", id}, {"topic", client::to_string(key.topic)}, {"partition", std::to_string(key.partition)}};
      out.add(committed, labels, lag.committed->offset);
      if (lag.log == nullptr) continue;
      out.add(records, labels, *lag.records());
      out.add(expired, labels, lag.expired());
    }
  }
  return out.text();
}

}  // namespace sluice::kafka_api
