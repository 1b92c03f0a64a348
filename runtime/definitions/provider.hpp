// SPDX-License-Identifier: Apache-2.0
// A connector whose definition is invalid keeps its previous version. While a definition is unparsable or has no valid `key`, no connector
// is deleted.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "runtime/definitions/service.hpp"

namespace sluice::definitions {

// Polls a URL and mirrors its definitions into the store, so that they keep running while the URL is down. Thread-safe.
class Provider {
 public:
  struct Status {
    std::optional<TimestampUs> last_success_at{};  // when a list was last received
    std::vector<std::string> errors{};             // of the last poll
  };

  Provider(config::ProviderConfig config, Service& service) : config_(std::move(config)), service_(service) {}

  // Call once, after the connector files are loaded, and not concurrently with stop().
  void start();
  // Aborts a request in progress and waits for the thread.
  void stop() { thread_ = {}; }
  [[nodiscard]] Status status() const;

 private:
  void run(const std::stop_token& stop);
  // Returns the errors of single definitions. Fails, without changing anything, if there is no list.
  [[nodiscard]] Result<std::vector<std::string>> poll(const std::stop_token& stop);

  config::ProviderConfig config_;
  Service& service_;
  mutable std::mutex mutex_;
  Status status_;
  std::jthread thread_;
};

}  // namespace sluice::definitions
