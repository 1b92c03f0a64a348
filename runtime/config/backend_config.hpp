// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace sluice::config {

// [backend] with type = "kafka".
struct KafkaConfig {
  std::string name = "sluice";  // of the set of workers
  std::string node{};
  std::string topic_prefix{};
  int replication_factor = -1;  // -1 = the broker's default
  std::chrono::milliseconds session_timeout{10'000};
  std::map<std::string, std::string> properties{};  // for librdkafka; includes the brokers, TLS and SASL
  std::vector<std::string> secrets{};
};

}  // namespace sluice::config
