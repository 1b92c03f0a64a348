// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <mutex>
#include <thread>

#include "runtime/placement/placer.hpp"
#include "runtime/placement/rebalancer.hpp"

namespace sluice::placement {

// The connector files of one node, as the cluster uses them.
struct LocalConnectors {
  pipeline::DesiredState files{};
  Inventory inventory{};                                                         // `digest` is that of the file's bytes
  std::map<std::string, std::pair<std::string, Definition>> pinned_elsewhere{};  // by key, with the node's name
  std::set<std::string> broken_plugins{};                                        // keys in `inventory` that could not be started here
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
  [[nodiscard]] std::set<std::string> conflicting_connectors() final;
  // Adds the warnings about plugin versions.
  void amend(pipeline::ConnectorStatus& status) const override;
  void request_stop() final {
    stopping_ = true;
    thread_.request_stop();
  }
  void join() final { thread_ = {}; }
  [[nodiscard]] const std::string& name() const { return name_; }

  // Drains a connector that this node owns, and only then assigns it to `node`. Errors: those of check_move(), pipeline.busy.
  [[nodiscard]] Result<void> move(const std::string& key, const std::string& node);
  // Adds the connectors that this node's files pin to an unreachable node, which may never have announced them.
  [[nodiscard]] Overview with_absent_pins(Overview overview) const;

 protected:
  struct Options {
    std::string name{};
    std::string noun{};  // the word for a node in log lines
    config::PlacementConfig placement{};
    bool shares_sinks = false;
    std::vector<std::string> digest_keys{};  // for Definition::keyed_digests
  };

  SharedPlacer(pipeline::Supervisor& supervisor, Options options);

  [[nodiscard]] static std::vector<pipeline::KnownSink> sinks_of(const Overview& overview);
  // Calls `round` on a thread of its own, with a pause before each call. The subclass must call join() in its destructor.
  void start_rounds(std::chrono::milliseconds pause, std::function<void(const std::stop_token&)> round);
  // Tells the peers which connectors this node can run.
  virtual void publish(const Inventory& inventory) = 0;
  // Whether a peer may run release 0.1. Must not block.
  [[nodiscard]] virtual bool needs_file_digests() = 0;
  [[nodiscard]] virtual Overview current_overview() = 0;
  // Stores the new owner, unless the connector's epoch is no longer `from`. `moved_to` is for Definition::moved_to.
  [[nodiscard]] virtual Result<void> reassign(const std::string& key, Epoch from, const std::string& node, const std::string& moved_to) = 0;
  // The next two are for rounds only. A connector that was handed over must get no grant, even from an outdated assignment.
  [[nodiscard]] bool is_handed_over(const std::string& key, Epoch epoch) const;
  // Hands over one connector if the Rebalancer asks this node to. With `may_move` false, it only observes the nodes.
  void rebalance(const Overview& overview, bool may_move);
  // Updates the conditions that amend() adds, and gives up connectors whose plugin did not load. Call it in every round.
  void watch_plugins(const Overview& overview);
  // What to store as Definition::last_good of a connector that this node owns and can run.
  [[nodiscard]] PluginRun last_good_to_store(const Overview& overview, const std::string& key);
  // Waits for a reconciliation in progress.
  [[nodiscard]] std::shared_ptr<const LocalConnectors> local() const;
  // Also retries failed changes. `isolation` says why this node is cut off from the others, and is empty if it is not.
  void set_grants(Grants grants, std::string_view isolation);

 private:
  // Drops connectors that are pinned to other nodes, and gives those with `node = "*"` a key of this node's own. A connector whose edit
  // was rejected keeps its entry from `previous`.
  [[nodiscard]] LocalConnectors localize(pipeline::DesiredState loaded, const Inventory& previous) const;
  [[nodiscard]] Definition definition_of(const config::ConnectorConfig& config) const;
  void show_versions(const Overview& overview);
  // These require mutex_.
  std::vector<pipeline::Change> reconcile();
  void publish_inventory();
  // Corrects the versions to those that run, and removes the connectors that this node should not get because of their plugin.
  void apply_plugin_state(Inventory& inventory);
  void note_new_pins(const LocalConnectors& next);
  // Requires round_mutex_.
  [[nodiscard]] Result<void> hand_over(const std::string& key, Epoch epoch, const std::string& node, bool by_operator);

  const std::string name_;
  const Options options_;
  std::atomic<bool> stopping_ = false;

  std::mutex round_mutex_;  // held during a round or a move, and taken before mutex_; guards the next two
  std::map<std::string, Epoch> handed_over_;
  Rebalancer rebalancer_;

  mutable std::mutex pins_mutex_;  // mutex_ is held for as long as a connector drains
  decltype(LocalConnectors::pinned_elsewhere) pins_;

  mutable std::mutex conditions_mutex_;
  std::map<std::string, std::vector<plugin::Condition>> conditions_;  // by connector

  mutable std::mutex mutex_;            // guards the next six
  std::optional<Inventory> published_;  // unset until the files are loaded
  std::set<std::string> newly_pinned_;  // an operator has pinned the version that they run here, which accepts an older one
  std::map<std::string, Clock::Monotonic> load_failed_at_;  // connectors that this node leaves to others
  std::shared_ptr<const LocalConnectors> local_ = std::make_shared<LocalConnectors>();
  Grants grants_;
  bool retry_ = false;
  std::jthread thread_;
};

}  // namespace sluice::placement
