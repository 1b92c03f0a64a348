// SPDX-License-Identifier: Apache-2.0
// The catalog's replicas stand for the voters of Kafka's metadata quorum.
#include "runtime/modules/kafka_api/protocol/messages/describe_quorum.hpp"

#include <boost/json.hpp>
#include <cctype>

#include "runtime/modules/kafka_api/handlers/cluster_view.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"

namespace sluice::kafka_api {
namespace {

using Quorum = DescribeQuorumResponse::TopicData::PartitionData;

constexpr std::string_view kQuorumTopic = "__cluster_metadata";

bool names_quorum_partition(const DescribeQuorumRequest& request) {
  if (request.topics.size() != 1 || request.topics.front().topic_name != kQuorumTopic) return false;
  const auto& partitions = request.topics.front().partitions;
  return partitions.size() == 1 && partitions.front().partition_index == 0;
}

DescribeQuorumResponse unknown_quorum_partitions(const DescribeQuorumRequest& request) {
  DescribeQuorumResponse response;
  for (const auto& topic : request.topics) {
    auto& results = response.topics.emplace_back(topic.topic_name).partitions;
    for (const auto& partition : topic.partitions) results.push_back({partition.partition_index, ErrorCode::kUnknownTopicOrPartition});
  }
  return response;
}

// `report` is the body of GET /api/v1/cluster. Clients retry the error of a quorum without a leader.
Quorum quorum_in_report(const std::string& report) {
  Quorum quorum{.error_code = ErrorCode::kNotLeaderOrFollower, .leader_id = -1, .leader_epoch = -1};
  const boost::json::value parsed = boost::json::parse(report);
  for (const boost::json::value& member : parsed.at("members").as_array()) {
    auto& voter = quorum.current_voters.emplace_back(narrow<std::int32_t>(quorum.current_voters.size()), Uuid(), -1);
    const boost::json::value* replica = member.at("replicas").as_object().if_contains("catalog");
    if (replica == nullptr) continue;
    voter.log_end_offset = replica->at("applied").to_number<std::int64_t>();
    quorum.high_watermark = std::max(quorum.high_watermark, voter.log_end_offset);
    const std::int32_t epoch = leader_epoch(View(replica->at("view").to_number<std::uint32_t>()));
    if (replica->at("state") != "primary" || epoch < quorum.leader_epoch) continue;
    quorum.error_code = ErrorCode::kNone;
    quorum.leader_id = voter.replica_id;
    quorum.leader_epoch = epoch;
  }
  // The members report at different moments, but the leader has every committed entry.
  if (quorum.leader_id >= 0) quorum.current_voters[narrow<std::size_t>(quorum.leader_id)].log_end_offset = quorum.high_watermark;
  return quorum;
}

void respond_with_quorum(const Call<DescribeQuorumRequest>& call, const std::vector<ClusterView::Member>& members, Quorum quorum) {
  // The Java client rejects a name in lower case.
  std::string listener = call.caller->port->name.empty() ? "default" : call.caller->port->name;
  std::ranges::transform(listener, listener.begin(), [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  DescribeQuorumResponse response;
  response.topics.emplace_back(std::string(kQuorumTopic)).partitions.push_back(std::move(quorum));
  for (const auto& [id, address, is_up] : members)
    response.nodes.emplace_back(id).listeners.push_back({listener, address.host, address.port});
  call.respond(response);
}

}  // namespace

void add_describe_quorum(Dispatcher& dispatcher, Broker& broker, const TopicAdmin& admin) {
  dispatcher.add<DescribeQuorumRequest>([&broker, &admin](const Call<DescribeQuorumRequest>& call) {
    if (!names_quorum_partition(call.request)) return call.respond(unknown_quorum_partitions(call.request));
    if (!check_quorum(broker, *call.exchange)) return;
    const std::vector<ClusterView::Member> members = ClusterView(broker, *call.caller).members();
    if (members.size() > 1) {
      return broker.run_blocking([&admin, call, members] {
        const Outcome<std::string> report = admin.cluster_report();
        report ? respond_with_quorum(call, members, quorum_in_report(*report)) : call.exchange->close(report.error().message);
      });
    }
    broker.log.topics(std::nullopt, [call, members](const Result<client::CatalogTopics>& catalog) {
      if (!catalog) return call.exchange->close(catalog.error().message());
      const auto end = static_cast<std::int64_t>(catalog->applied.value());
      respond_with_quorum(call, members, {.high_watermark = end, .current_voters = {{.log_end_offset = end}}});
    });
  });
}

}  // namespace sluice::kafka_api
