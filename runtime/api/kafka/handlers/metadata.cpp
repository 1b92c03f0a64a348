// SPDX-License-Identifier: Apache-2.0
#include <set>
#include <sluice/base64.hpp>

#include "runtime/api/kafka/handlers/handlers.hpp"
#include "runtime/api/kafka/handlers/topic_admin.hpp"
#include "runtime/api/kafka/handlers/topic_configs.hpp"
#include "runtime/api/kafka/protocol/messages/metadata.hpp"

namespace sluice::kafka_api {
namespace {

using TopicMetadata = MetadataResponse::MetadataResponseTopic;

constexpr std::size_t kAutoCreatedMax = 64;  // per request

// Kafka's form: 22 characters of URL-safe base64.
std::string cluster_id_text(U128 id) {
  ByteVector bytes;
  ByteWriter(bytes).put(id);
  std::string text = base64_encode(as_text(bytes));
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

class MetadataBuilder {
 public:
  MetadataBuilder(const Broker& broker, const Caller& caller) : broker_(broker), caller_(caller), members_(broker.log.members()) {}

  void add(const std::string& name, const Topic& topic) {
    TopicMetadata& out = response_.topics.emplace_back(ErrorCode::kNone, name, topic.id);
    for (const GroupId group : topic.stored.groups) out.partitions.push_back(describe(group, narrow<std::int32_t>(out.partitions.size())));
  }
  void add_error(std::optional<std::string> name, const Uuid& id, ErrorCode code) {
    response_.topics.emplace_back(code, std::move(name), id);
  }

  [[nodiscard]] MetadataResponse finish() && {
    for (std::size_t member = 0; member < members_.reachable.size(); ++member) {
      if (!members_.reachable[member] && !leaders_.contains(member)) continue;
      Endpoint address = broker_.address_of(narrow<std::uint8_t>(member), caller_);
      response_.brokers.push_back({narrow<std::int32_t>(member), std::move(address.host), address.port});
    }
    response_.cluster_id = cluster_id_text(broker_.log.cluster_id());
    response_.controller_id = members_.self;  // every node serves administration
    return std::move(response_);
  }

 private:
  TopicMetadata::MetadataResponsePartition describe(GroupId group, std::int32_t index) {
    const auto leader = broker_.log.leadership({group});
    TopicMetadata::MetadataResponsePartition out{.error_code = ErrorCode::kLeaderNotAvailable, .partition_index = index, .leader_id = -1};
    if (leader) out.leader_epoch = leader_epoch(leader->view);
    if (leader && leader->member) {
      out.error_code = ErrorCode::kNone;
      out.leader_id = *leader->member;
      leaders_.insert(*leader->member);
    }
    // The preferred leader comes first.
    const std::size_t count = members_.reachable.size();
    for (std::size_t i = 0; i < count; ++i) {
      const std::size_t member = (group.value() + i) % count;
      const auto id = narrow<std::int32_t>(member);
      out.replica_nodes.push_back(id);
      (members_.reachable[member] || id == out.leader_id ? out.isr_nodes : out.offline_replicas).push_back(id);
    }
    return out;
  }

  const Broker& broker_;
  const Caller& caller_;
  const client::Members members_;
  std::set<std::size_t> leaders_;  // listed even if this node cannot reach them, because the client may
  MetadataResponse response_;
};

bool wants_all_topics(const Call<MetadataRequest>& call) {
  return !call.request.topics || (call.version == 0 && call.request.topics->empty());
}

// `failed` has the topics that could not be created.
void respond_with_metadata(const Broker& broker, const Call<MetadataRequest>& call, const TopicSet& topics,
                           const std::map<std::string, ErrorCode>& failed = {}) {
  MetadataBuilder builder(broker, *call.caller);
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
    // Stale metadata would keep the client on this node.
    if (!broker.log.members().has_quorum) return call.exchange->close("this node has no quorum");
    with_current_topics(broker, std::move(call), describe);
  });
}

}  // namespace sluice::kafka_api
