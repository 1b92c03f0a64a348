// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/consumer_group.hpp"

#include <mutex>

#include <cstring>

namespace sluice::store::kafka {

struct ConsumerGroup::Shared {
  void rebalance(rd_kafka_t* handle, rd_kafka_resp_err_t event, const rd_kafka_topic_partition_list_t* list) {
    const std::lock_guard lock(mutex);
    if (event == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) {
      owned.emplace();
      for (const auto& item : items_of(list)) owned->insert({item.topic, item.partition});
      membership = {owned};
      rd().assign(handle, PartitionList().get());
    } else if (closing) {
      rd().assign(handle, nullptr);
    } else {
      membership.assigned.reset();
      revoking = true;
    }
  }

  std::mutex mutex;
  Membership membership;
  std::optional<std::set<TopicPartition>> owned;  // until release(); absent if the client never joined
  bool revoking = false;
  bool closing = false;
};

Result<std::shared_ptr<ConsumerGroup>> ConsumerGroup::open(const std::shared_ptr<Connection>& connection, const std::string& id) {
  const Properties role{{"group.id", id},
                        {"enable.auto.commit", "false"},
                        {"partition.assignment.strategy", "roundrobin"},
                        {"session.timeout.ms", std::to_string(connection->config().session_timeout.count())},
                        {"heartbeat.interval.ms", "500"}};
  const auto shared = std::make_shared<Shared>();
  SLUICE_TRY(Client client, Client::open(connection, RD_KAFKA_CONSUMER, role, {.rebalance = std::bind_front(&Shared::rebalance, shared)}));
  return std::make_shared<ConsumerGroup>(id, std::move(client), shared);
}

ConsumerGroup::~ConsumerGroup() {
  shared_->closing = true;
  release();
}

Result<void> ConsumerGroup::subscribe(const std::set<std::string>& topics) {
  if (topics == topics_) return {};
  PartitionList list;
  for (const std::string& topic : topics) list.add({topic, -1});
  if (const auto code = topics.empty() ? rd().unsubscribe(client_.get()) : rd().subscribe(client_.get(), list.get())) {
    return fail(client_.connection().error("join Kafka consumer group " + id_, code));
  }
  topics_ = topics;
  return {};
}

ConsumerGroup::Membership ConsumerGroup::poll() {
  while (const Handle<rd_kafka_message_t> event{rd().consumer_poll(client_.get(), 0)}) {
    const std::lock_guard lock(shared_->mutex);
    if (event->err) shared_->membership.problem = client_.connection().error("join Kafka consumer group " + id_, event->err);
  }
  const std::lock_guard lock(shared_->mutex);
  return shared_->membership;
}

void ConsumerGroup::release() {
  const std::lock_guard lock(shared_->mutex);
  if (!std::exchange(shared_->revoking, false)) return;
  shared_->owned.emplace();
  rd().assign(client_.get(), nullptr);
}

bool ConsumerGroup::may_commit(const TopicPartition& partition) const {
  const std::lock_guard lock(shared_->mutex);
  return !shared_->owned || shared_->owned->contains(partition);
}

Result<ConsumerGroup::Committed> ConsumerGroup::committed(const TopicPartition& partition) const {
  SLUICE_CHECK(client_.connection().check());
  PartitionList list;
  const rd_kafka_topic_partition_t& item = list.add(partition);
  if (const auto code = first_error(rd().committed(client_.get(), list.get(), kRequestTimeoutMs), list.get())) {
    return fail(client_.connection().error("read the offsets of Kafka consumer group " + id_, code));
  }
  return Committed{item.offset, item.metadata == nullptr ? "" : std::string(static_cast<const char*>(item.metadata), item.metadata_size)};
}

Result<void> ConsumerGroup::commit(const std::map<TopicPartition, Committed>& offsets) const {
  if (offsets.empty()) return {};
  SLUICE_CHECK(client_.connection().check());
  const std::string action = "commit to Kafka consumer group " + id_;
  PartitionList list;
  for (const auto& [partition, position] : offsets) {
    rd_kafka_topic_partition_t& item = list.add(partition, position.offset);
    item.metadata_size = position.metadata.size();
    item.metadata = std::memcpy(rd().mem_malloc(nullptr, item.metadata_size), position.metadata.data(), item.metadata_size);
  }
  const auto queue = client_.new_queue();
  if (const auto code = rd().commit_queue(client_.get(), list.get(), queue.get(), nullptr, nullptr))
    return fail(client_.connection().error(action, code));
  SLUICE_TRY(const auto reply, client_.await(queue.get(), action));
  if (const auto code = first_error({}, rd().event_topic_partition_list(reply.get())))
    return fail(client_.connection().error(action, code));
  return {};
}

}  // namespace sluice::store::kafka
