// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>
#include <thread>

#include "core/node/node.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/placement/cluster/local_connectors.hpp"
#include "runtime/placement/cluster/node_survey.hpp"

namespace sluice::cluster {

// Runs on this node the connectors that the catalog assigns to it, and claims those that plan_moves() gives it. There is no leader: if two
// nodes claim one connector, the later claim has the higher epoch and fences the other. Thread-safe.
class Coordinator {
 public:
  struct Overview {
    Assignments assignments{};  // includes connectors that have no owner yet
    std::vector<NodeState> nodes{};
  };

  Coordinator(node::Node& node, pipeline::Supervisor& supervisor);

  // Takes this node's connector files. The result describes the files, whichever node runs their connectors.
  std::vector<pipeline::Change> apply(const pipeline::DesiredState& loaded, bool dry_run);
  // Ends claiming and reconciling. The destructor waits for a round in progress.
  void request_stop() { thread_.request_stop(); }

  // Nothing until the files are loaded.
  [[nodiscard]] std::optional<NodeReport> report() const;
  [[nodiscard]] Overview overview() const;
  // The name of a reachable member that has a connector file with this key.
  [[nodiscard]] std::optional<std::string> node_with_file(const std::string& key) const;

 private:
  void run(const std::stop_token& stop);
  [[nodiscard]] Result<void> run_round(const Inventory& own, const std::stop_token& stop);
  [[nodiscard]] Result<Assignments> read_assignments(std::size_t members);
  [[nodiscard]] bool is_spreading(const std::string& key, const std::vector<NodeState>& nodes) const;
  void run_owned(const Assignments& assignments, const node::ClusterStatus& status);

  node::Node& node_;
  pipeline::Supervisor& supervisor_;
  NodeSurvey survey_;
  std::optional<Clock::Monotonic> quorum_seen_at_;
  std::map<std::string, Clock::Monotonic> stored_since_;  // the keys of stored definitions, and when this node first saw them

  std::mutex reconcile_mutex_;  // guards the next three; taken before mutex_
  LocalConnectors local_;
  std::map<std::string, Epoch> owned_;
  bool retry_reconcile_ = false;

  mutable std::mutex mutex_;  // guards the next two
  std::optional<Inventory> inventory_;
  Overview overview_;

  std::jthread thread_;
};

}  // namespace sluice::cluster
