// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/modules/kafka_backend/store/rdkafka/admin.hpp"
#include "runtime/modules/kafka_backend/store/rdkafka/producer.hpp"

namespace sluice::store::kafka {

// This worker's copy of a compacted topic with one partition. An empty value means that the key is absent. Thread-safe.
class Table {
 public:
  struct Row {
    std::string value{};
    std::uint64_t revision = 0;  // the record's offset + 1; 0 if the key is absent
  };
  using Rows = std::map<std::string, Row>;

  Table(std::string topic, const Connection& connection, const Admin& admin, SharedProducer& producer)
      : topic_(std::move(topic)), connection_(connection), admin_(admin), producer_(producer) {}

  [[nodiscard]] const std::string& topic() const { return topic_; }
  [[nodiscard]] Row get(const std::string& key) const;
  // The keys of the result lack the prefix, and its values are cut to `bytes_max`.
  [[nodiscard]] Rows with_prefix(const std::string& prefix, std::size_t bytes_max = std::string::npos) const;
  // The oldest row with the prefix. Workers agree on a value by each writing it under a unique key and taking this one.
  [[nodiscard]] Row oldest(const std::string& prefix) const;

  // Waits until the copy has every write that completed before the call.
  [[nodiscard]] Result<void> sync(std::chrono::milliseconds timeout = kRequestTimeout) const;
  // Writes outside a transaction, and waits until the copy has the rows.
  [[nodiscard]] Result<void> put(const Properties& rows);
  // Takes the next record or event of the topic.
  void apply(const rd_kafka_message_t& message);

 private:
  [[nodiscard]] Result<void> await(std::int64_t position, std::chrono::milliseconds timeout) const;

  const std::string topic_;
  const Connection& connection_;
  const Admin& admin_;
  SharedProducer& producer_;
  mutable std::mutex mutex_;
  mutable std::condition_variable advanced_;
  Rows rows_;
  std::int64_t position_ = 0;
  rd_kafka_resp_err_t read_error_{};
};

[[nodiscard]] inline std::string_view key_of(const rd_kafka_message_t& message) {
  return {static_cast<const char*>(message.key), message.key_len};
}
[[nodiscard]] inline std::string_view value_of(const rd_kafka_message_t& message) {
  return {static_cast<const char*>(message.payload), message.len};
}

}  // namespace sluice::store::kafka
