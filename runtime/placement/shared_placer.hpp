// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mutex>
#include <thread>

#include "runtime/placement/placer.hpp"

namespace sluice::placement {

// The connector files of one node, as the cluster uses them.
struct LocalConnectors {
  pipeline::DesiredState files{};
  Inventory inventory{};
};

// This node's permission to run a connector.
struct Grant {
  Epoch placement{};
  std::optional<config::ConnectorType> type{};                 // if set, the grant is void for a connector of the other type
  std::optional<std::set<client::PartitionRef>> partitions{};  // a sink's share; absent = all
  friend bool operator==(const Grant&, const Grant&) = default;
};
using Grants = std::map<std::string, Grant>;

// The placer of a node with peers. It runs the connectors that have both a file and a grant here. A subclass obtains the grants in rounds.
class SharedPlacer : public Placer {
 public:
  std::vector<pipeline::Change> apply(const pipeline::DesiredState& loaded, bool dry_run) final;
  [[nodiscard]] bool has_peers() const final { return true; }
  void request_stop() final { thread_.request_stop(); }
  void join() final { thread_ = {}; }
  [[nodiscard]] const std::string& name() const { return name_; }

 protected:
  // `noun` is the word for a node in log lines.
  SharedPlacer(pipeline::Supervisor& supervisor, std::string name, std::string noun)
      : Placer(supervisor), name_(std::move(name)), noun_(std::move(noun)) {}

  [[nodiscard]] static std::vector<pipeline::KnownSink> sinks_of(const Overview& overview);
  // Calls `round` on a thread of its own, with a pause before each call. The subclass must call join() in its destructor.
  void start_rounds(std::chrono::milliseconds pause, std::function<void(const std::stop_token&)> round);
  // Tells the peers which connectors this node can run.
  virtual void publish(const Inventory& inventory) = 0;
  // Waits for a reconciliation in progress.
  [[nodiscard]] std::shared_ptr<const LocalConnectors> local() const;
  // Also retries failed changes. `isolation` says why this node is cut off from the others, and is empty if it is not.
  void set_grants(Grants grants, std::string_view isolation);

 private:
  // Drops connectors that are pinned to other nodes, and gives those with `node = "*"` a key of this node's own. A connector whose edit
  // was rejected keeps its entry from `previous`.
  [[nodiscard]] LocalConnectors localize(pipeline::DesiredState loaded, const Inventory& previous) const;
  // Requires mutex_.
  std::vector<pipeline::Change> reconcile();

  const std::string name_;
  const std::string noun_;
  mutable std::mutex mutex_;  // guards the next three
  std::shared_ptr<const LocalConnectors> local_ = std::make_shared<LocalConnectors>();
  Grants grants_;
  bool retry_ = false;
  std::jthread thread_;
};

}  // namespace sluice::placement
