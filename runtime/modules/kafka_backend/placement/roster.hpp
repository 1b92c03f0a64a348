// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "runtime/modules/kafka_backend/store/internal_topics.hpp"
#include "runtime/placement/placement.hpp"

namespace sluice::placement::kafka {

inline constexpr const char* kOwnerPrefix = "owner/";
inline constexpr const char* kMovedPrefix = "moved/";  // see Definition::moved_to
// The two fields of Definition::last_good. They are separate rows, so that the version's revision says when it first ran.
inline constexpr const char* kLastGoodVersionPrefix = "plugin_version/";
inline constexpr const char* kLastGoodNodePrefix = "plugin_node/";

// Publishes this worker's heartbeat and connectors, and tracks those of the others. Thread-safe.
//
// Silence is measured in this worker's own stored heartbeats, so neither an outage nor a freeze makes the others look dead.
class Roster {
 public:
  // `on_replaced` runs once if a newer process takes this worker's name.
  Roster(store::kafka::InternalTopics& internal, std::function<void()> on_replaced);

  // Heartbeats start with the first call.
  void publish(const Inventory& inventory);
  // Stops the heartbeat, and lets the others take over at once.
  void leave();

  [[nodiscard]] Overview overview();
  // True if the others may consider this worker dead.
  [[nodiscard]] bool isolated() const;

 private:
  struct Peer {
    std::uint64_t heartbeat = 0;
    std::chrono::seconds silent{0};
    std::uint64_t inventory_revision = 0;
    Inventory inventory{};
  };

  void run(const std::stop_token& stop);
  [[nodiscard]] Result<void> beat(const std::string& inventory, std::chrono::seconds elapsed);
  [[nodiscard]] bool replaced() const;
  // Requires mutex_.
  [[nodiscard]] PluginRun last_good(const Overview& overview, const std::string& key);

  store::kafka::Table& meta_;
  const config::KafkaConfig& config_;
  std::function<void()> on_replaced_;
  std::uint64_t instance_ = 0;
  mutable std::mutex mutex_;
  std::condition_variable_any changed_;
  std::string inventory_;
  std::map<std::string, Peer> peers_;
  std::map<std::string, store::kafka::Steady::time_point> all_replaced_since_;  // by connector
  std::optional<store::kafka::Steady::time_point> last_beat_;
  std::jthread thread_;
};

}  // namespace sluice::placement::kafka
