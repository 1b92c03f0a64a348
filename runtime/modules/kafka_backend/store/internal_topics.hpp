// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "runtime/modules/kafka_backend/store/table.hpp"

namespace sluice::store::kafka {

// Creates and follows the three topics through which workers coordinate, and watches Kafka's health. Thread-safe.
class InternalTopics {
 public:
  using Receiver = std::function<void(std::string_view message)>;

  InternalTopics(const std::shared_ptr<Connection>& connection, std::unique_ptr<Admin> admin);
  ~InternalTopics();
  // May be repeated after an error.
  [[nodiscard]] Result<void> start();

  [[nodiscard]] const std::shared_ptr<Connection>& connection() const { return connection_; }
  [[nodiscard]] const config::KafkaConfig& config() const { return connection_->config(); }
  [[nodiscard]] const Admin& admin() const { return *admin_; }
  [[nodiscard]] SharedProducer& producer() { return producer_; }
  // Written without transactions, so a dead worker's open transaction never delays it.
  [[nodiscard]] Table& meta() { return meta_; }
  // Written only in transactions.
  [[nodiscard]] Table& state() { return state_; }

  [[nodiscard]] Result<void> send_to(const std::string& node, const std::string& message);
  // The receiver gets the messages for this worker and must not block.
  void set_receiver(Receiver receiver);

 private:
  [[nodiscard]] Result<void> ensure(const std::string& topic, Properties settings) const;
  [[nodiscard]] Result<void> subscribe();
  void follow(const std::stop_token& stop);
  void watch_health(const std::stop_token& stop);

  std::shared_ptr<Connection> connection_;
  std::unique_ptr<Admin> admin_;
  SharedProducer producer_;
  Table meta_;
  Table state_;
  std::string calls_;
  std::mutex receiver_mutex_;
  Receiver receiver_;
  std::optional<Client> consumer_;
  Handle<rd_kafka_queue_t> queue_;
  std::vector<Handle<rd_kafka_topic_t>> followed_;
  std::jthread follower_;
  std::jthread prober_;
};

}  // namespace sluice::store::kafka
