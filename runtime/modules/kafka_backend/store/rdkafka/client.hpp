// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/modules/kafka_backend/store/rdkafka/connection.hpp"

namespace sluice::store::kafka {

// Owns one librdkafka handle. Thread-safe.
class Client {
 public:
  // The callbacks may outlive the Client, so they must own what they use.
  struct Callbacks {
    std::function<void(rd_kafka_event_t*)> deliveries{};  // runs on a thread of librdkafka
    std::function<void(rd_kafka_t*, rd_kafka_resp_err_t, const rd_kafka_topic_partition_list_t*)> rebalance{};  // runs inside a poll
  };

  [[nodiscard]] static Result<Client> open(std::shared_ptr<Connection> connection, rd_kafka_type_t type, Properties role,
                                           Callbacks callbacks);
  Client(Client&&) = default;
  Client& operator=(Client&&) = delete;
  ~Client();

  [[nodiscard]] rd_kafka_t* get() const { return state_->handle.get(); }
  [[nodiscard]] Connection& connection() const { return *state_->connection; }
  [[nodiscard]] Handle<rd_kafka_queue_t> new_queue() const { return Handle<rd_kafka_queue_t>(rd().queue_new(get())); }
  // The result must not outlive the client.
  [[nodiscard]] Result<Handle<rd_kafka_topic_t>> topic(const std::string& name, const std::string& compression = {}) const;
  // Asks a broker about one topic, or about all if `topic` is null.
  [[nodiscard]] Result<Handle<const rd_kafka_metadata_t>> metadata(rd_kafka_topic_t* topic, int timeout_ms = kRequestTimeoutMs) const;
  // Waits for the reply to an asynchronous request.
  [[nodiscard]] Result<Handle<rd_kafka_event_t>> await(rd_kafka_queue_t* queue, std::string_view action) const;

 private:
  struct State {
    std::shared_ptr<Connection> connection{};
    Callbacks callbacks{};
    Handle<rd_kafka_t> handle{};
  };

  explicit Client(std::unique_ptr<State> state) : state_(std::move(state)) {}
  static void install_callbacks(rd_kafka_conf_t* conf, State& state);

  std::unique_ptr<State> state_;
};

}  // namespace sluice::store::kafka
