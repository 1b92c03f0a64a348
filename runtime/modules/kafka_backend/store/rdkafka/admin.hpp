// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "runtime/modules/kafka_backend/store/rdkafka/client.hpp"

namespace sluice::store::kafka {

struct TopicLayout {
  std::string name{};
  std::vector<bool> has_leader{};  // by partition
};

struct TopicSettings {
  Properties effective{};
  Properties overrides{};  // set on the topic itself
};

// Blocking administrative requests, by Kafka's names and offsets. Thread-safe.
class Admin {
 public:
  explicit Admin(Client client) : client_(std::move(client)) {}
  [[nodiscard]] static Result<std::unique_ptr<Admin>> open(std::shared_ptr<Connection> connection);

  // Contacts a broker even during an outage.
  [[nodiscard]] Result<void> probe(const std::string& topic) const;
  [[nodiscard]] Result<TopicLayout> describe(const std::string& topic) const;
  [[nodiscard]] Result<std::vector<TopicLayout>> list() const;
  // These two return once the change is visible in the metadata. So does an attempt to create a topic that exists.
  [[nodiscard]] Result<void> create(const std::string& topic, int partitions, const Properties& settings) const;
  [[nodiscard]] Result<void> remove(const std::string& topic) const;
  // Returns once every partition has a leader in the metadata.
  [[nodiscard]] Result<void> add_partitions(const std::string& topic, std::size_t total) const;
  [[nodiscard]] Result<void> delete_records(const TopicLayout& topic) const;
  [[nodiscard]] Result<TopicSettings> settings(const std::string& topic) const;
  [[nodiscard]] Result<void> change_settings(const std::string& topic, Properties changes) const;

  // `at` is a time in milliseconds, RD_KAFKA_OFFSET_BEGINNING or RD_KAFKA_OFFSET_END. The end includes open transactions. A time after the
  // last record gives -1.
  [[nodiscard]] Result<std::vector<std::int64_t>> offsets(std::span<const TopicPartition> partitions, std::int64_t at) const;
  [[nodiscard]] Result<std::int64_t> offset(const TopicPartition& partition, std::int64_t at) const;

 private:
  template <typename Item, typename Send>
  [[nodiscard]] Result<Handle<rd_kafka_event_t>> request(Send send, const Handle<Item>& item, std::string_view action) const;
  template <typename Results>
  [[nodiscard]] Result<void> topic_result(Results results, const rd_kafka_event_t* reply, std::string_view action) const;
  template <typename Results>
  [[nodiscard]] Result<const rd_kafka_ConfigResource_t*> config_result(Results results, const rd_kafka_event_t* reply,
                                                                       std::string_view action) const;
  [[nodiscard]] Result<void> await_metadata(const std::string& topic, bool exists) const;

  Client client_;
};

}  // namespace sluice::store::kafka
