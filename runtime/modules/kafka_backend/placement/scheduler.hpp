// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/modules/kafka_backend/placement/roster.hpp"
#include "runtime/modules/kafka_backend/placement/sink_share.hpp"
#include "runtime/placement/shared_placer.hpp"

namespace sluice::placement::kafka {

// Decides what this worker runs: the connectors that it owns, and its share of every parallel sink. There is no leader. If two workers
// claim a connector, the later claim has the higher epoch and fences the other. Thread-safe.
class Scheduler final : public SharedPlacer {
 public:
  Scheduler(store::kafka::Backend& backend, pipeline::Supervisor& supervisor, const config::PlacementConfig& placement,
            std::function<void()> on_replaced);
  ~Scheduler() override { join(); }

  [[nodiscard]] std::optional<std::string> node_with_file(const std::string& key) override;
  // Shows an outage or a pending rebalance.
  void amend(pipeline::ConnectorStatus& status) const override;
  [[nodiscard]] std::unique_ptr<ApiForwarder> forward_api(http::Router& router, const store::Store& store) override;
  void leave() override;

  [[nodiscard]] Roster& roster() { return roster_; }
  // Makes the other workers restart their instances of the connector.
  [[nodiscard]] Result<void> announce_restart(const std::string& key);

 private:
  void publish(const Inventory& inventory) override { roster_.publish(inventory); }
  [[nodiscard]] bool needs_file_digests() override;
  [[nodiscard]] Overview current_overview() override { return roster_.overview(); }
  [[nodiscard]] Result<void> reassign(const std::string& key, Epoch from, const std::string& node, const std::string& moved_to) override;
  void run_round(const std::stop_token& stop);
  [[nodiscard]] std::set<std::string> wanted(const pipeline::DesiredState& files, const Overview& overview) const;
  [[nodiscard]] Result<void> claim(const pipeline::DesiredState& files, const Overview& overview);
  void run_granted(const pipeline::DesiredState& files, const Overview& overview);
  [[nodiscard]] Result<void> store_last_good(const Overview& overview);
  void follow_restarts();

  store::kafka::Backend& backend_;
  store::kafka::Table& meta_;
  Roster roster_;

  // The scheduler's thread only.
  std::map<std::string, SinkShare> shares_;
  std::map<std::string, store::kafka::Steady::time_point> wanted_since_;
  store::kafka::Table::Rows restarts_;

  mutable std::mutex status_mutex_;
  std::map<std::string, SinkShare::Status> share_status_;
};

}  // namespace sluice::placement::kafka
