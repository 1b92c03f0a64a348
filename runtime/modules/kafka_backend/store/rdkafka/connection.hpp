// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "runtime/config/backend_config.hpp"
#include "runtime/modules/kafka_backend/store/rdkafka/library.hpp"
#include "runtime/store/kafka/errc.hpp"

namespace sluice::store::kafka {

using Properties = std::map<std::string, std::string>;
using Steady = std::chrono::steady_clock;

inline constexpr int kRequestTimeoutMs = 10'000;
inline constexpr std::chrono::milliseconds kRequestTimeout{kRequestTimeoutMs};
inline constexpr int kMessageBytesMax = 9 << 20;  // the largest record and Kafka's framing

// The settings and the view of Kafka's health that all clients of a worker share. Thread-safe.
class Connection {
 public:
  explicit Connection(config::KafkaConfig config) : config_(std::move(config)) {}

  [[nodiscard]] const config::KafkaConfig& config() const { return config_; }
  // The user's properties override those of `role`.
  [[nodiscard]] Result<Handle<rd_kafka_conf_t>> make_conf(Properties role) const;
  // Returns "cannot <action>: <reason>" with the matching error code.
  [[nodiscard]] Error error(std::string_view action, rd_kafka_resp_err_t code, const char* detail = nullptr) const;

  // Fails during an outage, so that calls do not each wait for a timeout.
  [[nodiscard]] Result<void> check() const;
  void set_health(Result<void> health);
  void note_client_error(rd_kafka_resp_err_t code, const char* text);
  // Waits, and then returns check().
  [[nodiscard]] Result<void> back_off(std::chrono::milliseconds delay) const;

 private:
  const config::KafkaConfig config_;
  mutable std::mutex mutex_;
  mutable std::condition_variable health_changed_;
  Result<void> health_;
  std::string client_error_;
  bool login_failed_ = false;
};

}  // namespace sluice::store::kafka
