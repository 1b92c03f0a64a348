// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>

#include "core/node/node.hpp"
#include "runtime/placement/cluster/node_survey.hpp"
#include "runtime/placement/shared_placer.hpp"

namespace sluice::placement::cluster {

// Runs on this node the connectors that the catalog assigns to it, and claims those that plan_moves() gives it. There is no leader: if two
// nodes claim one connector, the later claim has the higher epoch and fences the other. Thread-safe.
class Coordinator final : public SharedPlacer {
 public:
  Coordinator(node::Node& node, pipeline::Supervisor& supervisor, const config::DaemonConfig& daemon);
  ~Coordinator() override { join(); }

  [[nodiscard]] std::optional<std::string> node_with_file(const std::string& key) override { return overview().node_with_file(key); }
  [[nodiscard]] std::unique_ptr<ApiForwarder> forward_api(http::Router& router, const store::Store& store) override;
  [[nodiscard]] std::vector<pipeline::KnownSink> peer_sinks() const override { return sinks_of(overview()); }
  void leave() override { node_.cluster()->drain(leave_timeout_); }

  // Nothing until the files are loaded.
  [[nodiscard]] std::optional<NodeReport> report() const;
  [[nodiscard]] Overview overview() const;

 private:
  void publish(const Inventory& inventory) override;
  [[nodiscard]] bool needs_file_digests() override { return node_.feature_level() < metadata::FeatureLevel::kNegotiated; }
  [[nodiscard]] Overview current_overview() override { return overview(); }
  [[nodiscard]] Result<void> reassign(const std::string& key, Epoch from, const std::string& node, const std::string& moved_to) override;
  [[nodiscard]] Result<void> run_round(const std::stop_token& stop);
  [[nodiscard]] Result<Assignments> read_assignments(std::size_t members);
  [[nodiscard]] Assignments last_assignments() const;
  [[nodiscard]] bool is_spreading(const std::string& key, const std::vector<NodeState>& nodes) const;
  void run_owned(const Assignments& assignments, const node::ClusterStatus& status);

  node::Node& node_;
  const std::chrono::milliseconds leave_timeout_;  // for the handover of this node's primaries
  NodeSurvey survey_;
  std::optional<Clock::Monotonic> quorum_seen_at_;
  std::map<std::string, Clock::Monotonic> stored_since_;  // the keys of stored definitions, and when this node first saw them

  mutable std::mutex mutex_;  // guards the next two
  std::optional<Inventory> inventory_;
  Overview overview_;  // of the last round, without names
};

}  // namespace sluice::placement::cluster
