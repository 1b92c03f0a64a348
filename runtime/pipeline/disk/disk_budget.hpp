// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "runtime/pipeline/disk/budget_rules.hpp"
#include "runtime/pipeline/disk/holdings.hpp"
#include "runtime/pipeline/status.hpp"
#include "runtime/pipeline/supervisor/desired_state.hpp"

namespace sluice::pipeline {

// Divides the volume of the data directory among the jobs. While it is short of space, the budget frees delivered records, and then makes
// the sources of the largest jobs wait. With ample space it only samples the file system. Thread-safe.
class DiskBudget {
 public:
  struct Options {
    const store::Store& store;
    std::filesystem::path data_dir;
    // The key under which a connector runs on this node. watch() calls it.
    std::function<std::string(const config::ConnectorConfig&)> running_key{};
    // The budget's thread calls these three, which may be empty.
    std::function<std::vector<KnownSink>()> peer_sinks{};
    std::function<std::vector<std::uint64_t>()> peer_free_bytes{};  // of the cluster's other reachable members
    std::function<Result<GroupNeeds>()> read_groups{};
  };
  explicit DiskBudget(Options options) : options_(std::move(options)) {}

  // Sets this node's connectors. The first call starts the thread.
  void watch(const DesiredState& desired);
  // Call it after an append. A fast source could fill the headroom between two timed checks, so a call may wait up to a second for one.
  void count(std::uint64_t bytes);
  // Why the source must wait, or nothing. Does not block.
  [[nodiscard]] std::optional<plugin::Condition> reason_to_wait(const std::string& source) const;
  // What the Kafka consumer groups have committed, which limits every automatic deletion. Blocks.
  [[nodiscard]] Result<GroupNeeds> group_needs() const { return options_.read_groups ? options_.read_groups() : GroupNeeds(); }

  // Does not block.
  void request_stop();
  // Waits for a check in progress, so close the log first.
  void join();

 private:
  struct Connectors {
    std::vector<DiskUser> users;
    std::vector<KnownSink> sinks;
  };
  // Whichever comes first.
  struct NextCheck {
    std::uint64_t bytes;
    std::chrono::milliseconds interval;
  };
  using Waits = std::map<std::string, plugin::Condition>;  // by source

  void run(const std::stop_token& stop);
  [[nodiscard]] NextCheck check(const Connectors& connectors);
  [[nodiscard]] Result<void> relieve(VolumeSpace space, const std::vector<const DiskUser*>& users, std::vector<KnownSink> sinks,
                                     Waits& waits);
  // Whether the message has not been logged within the current hour.
  [[nodiscard]] bool is_news(const std::string& message);

  const Options options_;
  std::atomic<std::int64_t> bytes_until_check_{0};
  std::atomic<bool> has_waits_{false};
  std::set<std::string> logged_;  // this and the next are the thread's
  Clock::Monotonic logged_since_{};

  mutable std::mutex mutex_;  // guards the rest
  std::condition_variable_any changed_;
  std::shared_ptr<const Connectors> connectors_;
  Waits waits_;
  std::uint64_t checks_requested_ = 0;
  std::uint64_t checks_served_ = 0;
  bool is_stopped_ = false;
  std::jthread thread_;
};

}  // namespace sluice::pipeline
