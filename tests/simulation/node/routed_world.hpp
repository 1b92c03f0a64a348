// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/random.hpp"
#include "tests/simulation/node/routed_node.hpp"

namespace sluice::sim {

// A cluster with one partition, a correct idempotent producer and readers, on one thread. Clients use any node, both through its
// forwarder and directly on its host. The seed determines the run.
class RoutedWorld {
 public:
  struct Counts {
    std::uint64_t acknowledged = 0;
    std::uint64_t reads = 0;
    std::uint64_t asked_deposed = 0;  // requests to a host that led while a later view was running
  };

  RoutedWorld(std::size_t nodes, std::uint64_t seed);

  void pass(std::chrono::milliseconds time);
  // Each fault lasts for a random time and is then undone. The first three mostly hit the primary.
  void isolate();
  void freeze();
  void restart();
  // Also requires that every node serves writes and reads meanwhile, and that leadership settles.
  void cut_one_link();
  // Requires that reads succeed without waking the replicas.
  void read_while_idle();

  // The first line of each kind of violation.
  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  struct Frame {
    Clock::Monotonic due;
    node::FrameType type;
    ByteVector bytes;
  };
  struct Link {
    bool cut = false;
    std::deque<Frame> frames;
  };

  void pass_millisecond();
  void set_link(std::size_t a, std::size_t b, bool up);
  void set_links(std::size_t node, bool up);
  void pass_between(std::uint64_t least_ms, std::uint64_t most_ms);
  [[nodiscard]] std::size_t newest_primary();
  [[nodiscard]] std::size_t victim();
  [[nodiscard]] bool runs(std::size_t at) const { return nodes_[at]->is_up() && at != frozen_; }
  void produce(std::size_t at, bool direct);
  void read(std::size_t at, bool direct);
  void violate(const std::string& kind, const std::string& detail);

  SeededRandom random_;
  ManualClock clock_;
  std::array<std::array<Link, vsr::kReplicasMax>, vsr::kReplicasMax> links_;  // by sender and receiver
  std::size_t frozen_ = vsr::kReplicasMax;
  bool producing_ = true;
  std::set<std::size_t> wrote_through_;
  std::set<std::size_t> read_through_;
  Counts counts_;
  std::vector<std::string> violations_;
  std::vector<std::unique_ptr<RoutedNode>> nodes_;  // last, because destroying a node completes its requests
};

}  // namespace sluice::sim
