// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/bytes.hpp"
#include "runtime/modules/kafka_backend/store/rdkafka/client.hpp"

namespace sluice::store::kafka {

struct OutgoingMessage {
  std::optional<Bytes> key{};
  std::optional<Bytes> value{};
  rd_kafka_headers_t* headers = nullptr;  // the producer takes ownership
  std::int64_t timestamp_ms = 0;          // 0 = now
};

// An idempotent or transactional producer. Thread-safe without transactions. After an error it must be replaced.
// The error base.timeout means that the outcome is unknown; any other means that nothing was stored.
class Producer {
 public:
  using Ticket = std::uintptr_t;
  struct Deliveries;

  Producer(Client client, std::shared_ptr<Deliveries> deliveries) : client_(std::move(client)), deliveries_(std::move(deliveries)) {}
  [[nodiscard]] static Result<std::unique_ptr<Producer>> open(std::shared_ptr<Connection> connection,
                                                              const std::string& transactional_id = {});
  ~Producer();

  // Queues the `count` messages that `next` returns.
  [[nodiscard]] Result<Ticket> send(const TopicPartition& to, const std::string& compression, std::size_t count,
                                    const std::function<OutgoingMessage()>& next);
  // An empty value is a tombstone.
  [[nodiscard]] Result<Ticket> send_value(const std::string& topic, std::string_view key, std::string_view value);
  // Returns the offset of the ticket's first message once all are acknowledged.
  [[nodiscard]] Result<std::int64_t> await(Ticket ticket);

  // Fences earlier producers with this transactional id and resolves their open transaction. `topic` is any topic that exists.
  [[nodiscard]] Result<void> init_transactions(const std::string& topic);
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<void> commit();

 private:
  struct OpenTopic {
    Handle<rd_kafka_topic_t> handle{};
    int partitions = 0;
  };

  [[nodiscard]] Result<rd_kafka_topic_t*> open_topic(const TopicPartition& to, const std::string& compression);
  [[nodiscard]] Result<void> to_result(std::string_view action, rd_kafka_error_t* error) const;
  [[nodiscard]] Result<void> check_transaction(std::string_view action) const;

  Client client_;
  std::shared_ptr<Deliveries> deliveries_;
  std::mutex topics_mutex_;
  std::map<std::string, OpenTopic> topics_;
  bool in_transaction_ = false;
};

// The producer for writes outside transactions. It replaces itself after an error. Thread-safe.
class SharedProducer {
 public:
  explicit SharedProducer(std::shared_ptr<Connection> connection) : connection_(std::move(connection)) {}

  [[nodiscard]] Result<void> use(const std::function<Result<void>(Producer&)>& write);
  // Writes keys and values to partition 0 and returns the last offset.
  [[nodiscard]] Result<std::int64_t> put(const std::string& topic, const Properties& values);

 private:
  std::shared_ptr<Connection> connection_;
  std::mutex mutex_;
  std::shared_ptr<Producer> current_;
};

}  // namespace sluice::store::kafka
