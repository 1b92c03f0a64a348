// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>
#include <optional>
#include <stop_token>

#include "runtime/api/http/router.hpp"
#include "runtime/pipeline/disk/holdings.hpp"

namespace sluice::app {

// Reads the offsets of the Kafka consumer groups through the daemon's own routes, which reach the coordinator on any node. Thread-safe.
class GroupNeedsReader {
 public:
  // Without this call the daemon has no groups.
  void connect(const http::Router& router);
  // Waits for a read in progress. Later reads fail.
  void disconnect();
  [[nodiscard]] Result<pipeline::GroupNeeds> read();

 private:
  std::stop_source stop_;
  std::mutex mutex_;  // held during a read
  std::optional<http::Router> router_;
};

}  // namespace sluice::app
