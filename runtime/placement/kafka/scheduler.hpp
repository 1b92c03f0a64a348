// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/placement/cluster/local_connectors.hpp"
#include "runtime/placement/kafka/roster.hpp"
#include "runtime/placement/kafka/sink_share.hpp"

namespace sluice::workers {

// Decides what this worker runs: the connectors that it owns, and its share of every parallel sink. There is no leader. If two workers
// claim a connector, the later claim has the higher epoch and fences the other. Thread-safe.
class Scheduler {
 public:
  Scheduler(store::kafka::Backend& backend, pipeline::Supervisor& supervisor, std::function<void()> on_replaced);

  // As cluster::Coordinator::apply().
  std::vector<pipeline::Change> apply(const pipeline::DesiredState& loaded, bool dry_run);
  void request_stop() { thread_.request_stop(); }
  // Hands everything over to the other workers. Call it after the supervisor has stopped.
  void leave();

  [[nodiscard]] Roster& roster() { return roster_; }
  [[nodiscard]] std::optional<std::string> node_with_file(const std::string& key);
  // Makes the other workers restart their instances of the connector.
  [[nodiscard]] Result<void> announce_restart(const std::string& key);
  // Shows an outage or a pending rebalance, which an idle connector cannot see.
  void amend(pipeline::ConnectorStatus& status) const;

 private:
  struct Grant {
    Epoch placement{};
    std::optional<std::set<client::PartitionRef>> partitions{};
    friend bool operator==(const Grant&, const Grant&) = default;
  };

  void run(const std::stop_token& stop);
  [[nodiscard]] std::set<std::string> wanted(const pipeline::DesiredState& files, const Overview& overview) const;
  [[nodiscard]] Result<void> claim(const pipeline::DesiredState& files, const Overview& overview);
  void run_granted(const pipeline::DesiredState& files, const Overview& overview);
  void follow_restarts();
  // Requires reconcile_mutex_.
  std::vector<pipeline::Change> reconcile();

  store::kafka::Backend& backend_;
  store::kafka::Table& meta_;
  pipeline::Supervisor& supervisor_;
  const std::string node_;
  Roster roster_;

  // The scheduler's thread only.
  std::map<std::string, SinkShare> shares_;
  std::map<std::string, store::kafka::Steady::time_point> wanted_since_;
  store::kafka::Table::Rows restarts_;

  std::mutex reconcile_mutex_;  // guards the next three
  std::shared_ptr<const cluster::LocalConnectors> local_ = std::make_shared<cluster::LocalConnectors>();
  std::map<std::string, Grant> grants_;
  bool retry_reconcile_ = false;

  mutable std::mutex status_mutex_;
  std::map<std::string, SinkShare::Status> share_status_;
  std::jthread thread_;
};

}  // namespace sluice::workers
