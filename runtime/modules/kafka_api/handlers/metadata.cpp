// SPDX-License-Identifier: Apache-2.0
#include <set>

#include "runtime/modules/kafka_api/broker/operations.hpp"
#include "runtime/modules/kafka_api/handlers/cluster_view.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/topic_admin.hpp"
#include "runtime/modules/kafka_api/handlers/topic_configs.hpp"
#include "runtime/modules/kafka_api/protocol/messages/metadata.hpp"

namespace sluice::kafka_api {
namespace {

using TopicMetadata = MetadataResponse::MetadataResponseTopic;

constexpr std::size_t kAutoCreatedMax = 64;  // per request

class MetadataBuilder {
 public:
  MetadataBuilder(const Broker& broker, const Call<MetadataRequest>& call) : call_(call), view_(broker, *call.caller) {}

  void add(const std::string& name, const Topic& topic) {
    TopicMetadata& out = add_topic(name, topic.id, ErrorCode::kNone);
    for (std::size_t index = 0; index < topic.stored.groups.size(); ++index) {
      auto& partition = out.partitions.emplace_back();
      view_.describe(topic, index, partition);
      if (partition.leader_id < 0) partition.error_code = ErrorCode::kLeaderNotAvailable;
    }
  }
  void add_error(std::optional<std::string> name, const Uuid& id, ErrorCode code) { add_topic(std::move(name), id, code); }

  [[nodiscard]] MetadataResponse finish() && {
    for (const auto& [id, address, is_up] : view_.members()) {
      if (is_up) response_.brokers.push_back({id, address.host, address.port});
    }
    response_.cluster_id = view_.cluster_id();
    response_.controller_id = view_.controller();
    if (call_.request.include_cluster_authorized_operations) response_.cluster_authorized_operations = cluster_operations(*call_.caller);
    return std::move(response_);
  }

 private:
  TopicMetadata& add_topic(std::optional<std::string> name, const Uuid& id, ErrorCode code) {
    TopicMetadata& out = response_.topics.emplace_back(code, std::move(name), id);
    const bool is_visible = code != ErrorCode::kTopicAuthorizationFailed && code != ErrorCode::kUnknownTopicId;
    if (is_visible && call_.request.include_topic_authorized_operations) out.topic_authorized_operations = topic_operations(*call_.caller);
    return out;
  }

  const Call<MetadataRequest>& call_;
  ClusterView view_;
  MetadataResponse response_;
};

bool wants_all_topics(const Call<MetadataRequest>& call) {
  return !call.request.topics || (call.version == 0 && call.request.topics->empty());
}

// `failed` has the topics that could not be created.
void respond_with_metadata(const Broker& broker, const Call<MetadataRequest>& call, const TopicSet& topics,
                           const std::map<std::string, ErrorCode>& failed = {}) {
  MetadataBuilder builder(broker, call);
  std::set<std::string> names;
  std::set<Uuid> ids;
  if (!wants_all_topics(call)) {
    for (const auto& wanted : *call.request.topics) {
      if (wanted.topic_id == Uuid() && wanted.name) {
        names.insert(*wanted.name);
      } else {
        ids.insert(wanted.topic_id);
      }
    }
  }
  if (wants_all_topics(call) || !ids.empty()) {
    for (const auto& [name, topic] : topics.by_name) {
      if (call.caller->key.may_use(topic.stored.name.stream) && (wants_all_topics(call) || ids.erase(topic.id) != 0)) names.insert(name);
    }
  }
  for (const Uuid& id : ids)
    builder.add_error(call.version >= 12 ? std::nullopt : std::optional<std::string>(""), id, ErrorCode::kUnknownTopicId);
  for (const std::string& name : names) {
    if (const auto topic = find_topic(topics, *call.caller, http::Role::kReadOnly, name)) {
      builder.add(name, **topic);
    } else {
      builder.add_error(name, {}, failed.contains(name) ? failed.at(name) : topic.error().code);
    }
  }
  call.respond(std::move(builder).finish());
}

std::set<std::string> topics_to_create(const Broker& broker, const Call<MetadataRequest>& call, const TopicSet& topics) {
  std::set<std::string> names;
  if (!broker.options.auto_create_topics || !call.request.allow_auto_topic_creation || !call.request.topics) return names;
  for (const auto& wanted : *call.request.topics) {
    if (!wanted.name || names.size() == kAutoCreatedMax) continue;
    const auto topic = find_topic(topics, *call.caller, http::Role::kReadWrite, *wanted.name);
    if (!topic && topic.error().code == ErrorCode::kUnknownTopicOrPartition) names.insert(*wanted.name);
  }
  return names;
}

void create_and_respond(Broker& broker, Call<MetadataRequest> call, const std::set<std::string>& names) {
  std::map<std::string, ErrorCode> failed;
  for (const std::string& name : names) {
    if (broker.stop.stop_requested()) return;
    const auto created = create_topic(broker, *to_sluice_name(name), default_topic_options(broker.options));
    if (!created && created.error().code == ErrorCode::kTopicAlreadyExists) continue;
    audit(*call.caller, "Metadata(create)", name, created);
    if (!created) failed.emplace(name, ErrorCode::kLeaderNotAvailable);
  }
  with_current_topics(broker, std::move(call), [&broker, failed](const Call<MetadataRequest>& ready, const TopicSetPtr& topics) {
    respond_with_metadata(broker, ready, *topics, failed);
  });
}

}  // namespace

void add_metadata(Dispatcher& dispatcher, Broker& broker) {
  const auto describe = [&broker](Call<MetadataRequest> call, const TopicSetPtr& topics) {
    std::set<std::string> missing = topics_to_create(broker, call, *topics);
    if (missing.empty()) return respond_with_metadata(broker, call, *topics);
    broker.run_blocking([&broker, call = std::move(call), missing = std::move(missing)]() mutable {
      create_and_respond(broker, std::move(call), missing);
    });
  };
  dispatcher.add<MetadataRequest>([&broker, describe](Call<MetadataRequest> call) {
    if (check_quorum(broker, *call.exchange)) with_current_topics(broker, std::move(call), describe);
  });
}

}  // namespace sluice::kafka_api
