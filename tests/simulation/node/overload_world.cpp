// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/node/overload_world.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "core/base/random.hpp"
#include "tests/simulation/log/sample_batch.hpp"
#include "tests/simulation/node/routed_node.hpp"

namespace sluice::sim {
namespace {

using namespace std::chrono_literals;

// A small model of a large node: fewer partitions and election slots, and tasks that cost more.
class OverloadWorld {
 public:
  OverloadWorld(std::uint64_t seed, bool fixed_timeouts) : random_(seed), clients_(18 + random_.below(18)) {
    const std::size_t count = random_.below(4) == 0 ? 5 : 3;
    const RoutedOptions options{.partitions = clients_.size(), .election_slots = 3 + random_.below(4), .fixed_timeouts = fixed_timeouts};
    for (bus::PeerIndex from = 0; from < narrow<bus::PeerIndex>(count); ++from) {
      const auto transport = [this, from](bus::PeerIndex to, node::FrameType type, ByteVector bytes) {
        inboxes_.at(to).push_back({from, type, std::move(bytes)});
      };
      nodes_.push_back(std::make_unique<RoutedNode>(from, count, options, clock_, transport));
      nodes_.back()->set_costs(kHealthy);
      nodes_.back()->start();
    }
    victim_ = narrow<bus::PeerIndex>(random_.below(count));
    pass(between(500ms, 2s));
  }

  std::string run(OverloadKind kind) {
    if (kind == OverloadKind::kKill) return check_failover();
    if (kind == OverloadKind::kSlowDisk) {
      nodes_[victim_]->set_costs({.task = kHealthy.task, .disk = between(700ms, 3s)});
      write_interval_ = between(1s, 4s);
      return check_settles();
    }
    limit_cpu();
    if (kind == OverloadKind::kFlood) write_interval_ = kStep;
    if (kind == OverloadKind::kRestart) return check_restart();
    if (kind == OverloadKind::kStall || random_.below(2) == 0) stall();
    return check_settles();
  }

 private:
  static constexpr auto kStep = 5ms;
  static constexpr RoutedNode::Costs kHealthy{.task = 20us, .disk = 1ms};
  static constexpr std::size_t kWritesPerPartition = 2;  // in flight
  static constexpr auto kFailoverMax = 700ms;

  struct Frame {
    bus::PeerIndex from;
    node::FrameType type;
    ByteVector bytes;
  };
  struct Client {
    std::size_t in_flight = 0;
    Clock::Monotonic write_at{};
    Offset end{};  // of the acknowledged records
    bool was_served = false;
  };

  Clock::Monotonic between(Clock::Monotonic least, Clock::Monotonic most) {
    return least + Clock::Monotonic(random_.below(static_cast<std::uint64_t>((most - least).count())));
  }

  // With fixed intervals, a replica that is awake causes about 30 tasks a second. A node can run a third to two thirds of those.
  void limit_cpu() {
    for (const auto& node : nodes_) node->set_costs({.task = between(50ms, 100ms) / std::ssize(clients_), .disk = between(1ms, 20ms)});
  }

  void stall() {
    is_stalled_ = true;
    pass(between(1s, 3s));
    is_stalled_ = false;
  }

  void set_victim(bool up) {
    up ? nodes_[victim_]->start() : nodes_[victim_]->kill();
    inboxes_.at(victim_).clear();
    for (auto& inbox : inboxes_) std::erase_if(inbox, [this](const Frame& frame) { return frame.from == victim_; });
    for (const auto& node : nodes_) node->on_link_change(victim_);
  }

  void pass(Clock::Monotonic time) {
    for (; time > 0s; time -= kStep) {
      clock_.advance(kStep);
      for (std::size_t index = 0; write_interval_ && index < clients_.size(); ++index) {
        if (clock_.monotonic() < clients_[index].write_at || clients_[index].in_flight >= kWritesPerPartition) continue;
        clients_[index].write_at = clock_.monotonic() + between(0s, 2 * *write_interval_);
        write(index);
      }
      for (std::size_t at = 0; at < nodes_.size(); ++at) {
        if (!nodes_[at]->is_up() || (is_stalled_ && at == victim_)) continue;
        for (Frame& frame : std::exchange(inboxes_.at(at), {})) nodes_[at]->receive(frame.from, frame.type, std::move(frame.bytes));
        nodes_[at]->work();
      }
    }
  }

  RoutedNode& any_other_node() { return *nodes_[(victim_ + 1 + random_.below(nodes_.size() - 1)) % nodes_.size()]; }

  void write(std::size_t index) {
    Client& client = clients_[index];
    ++client.in_flight;
    const auto done = [this, &client, end = client.end](const Result<node::Proposed>& result) {
      --client.in_flight;
      if (!result) return;
      lost_records_ = lost_records_ || result->base_offset < end;
      client.end = std::max(client.end, result->next_offset);
      client.was_served = true;
    };
    RoutedNode& node = any_other_node();
    node.post([&node, index, done] { node.access(index).append({sample_batch("record")}, done); });
  }

  std::string check_writes(Clock::Monotonic limit) {
    for (Client& client : clients_) client.was_served = false;
    for (std::size_t index = 0; index < clients_.size(); ++index) {
      if (clients_[index].in_flight == 0) write(index);
    }
    const auto unserved = [this] { return std::ranges::count(clients_, false, &Client::was_served); };
    for (Clock::Monotonic waited{}; waited < limit && unserved() != 0; waited += kStep) pass(kStep);
    if (lost_records_) return "safety: an acknowledged offset was assigned again";
    if (unserved() == 0) return {};
    return fmt::format("liveness: {} of {} partitions took no write within {} ms", unserved(), clients_.size(), limit / 1ms);
  }

  std::vector<View> views() {
    std::vector<View> out(clients_.size());
    for (const auto& node : nodes_) {
      for (std::size_t index = 0; index < out.size(); ++index) out[index] = std::max(out[index], node->host(index).group().view());
    }
    return out;
  }

  // Requires ten seconds without an election, which include a write to every partition, to begin within the first 45.
  std::string check_settles() {
    const Clock::Monotonic deadline = clock_.monotonic() + 45s;
    std::vector<View> seen = views();
    for (int quiet_seconds = 0; clock_.monotonic() < deadline || quiet_seconds > 0;) {
      pass(1s);
      if (quiet_seconds == 5) {
        if (std::string wrong = check_writes(20s); !wrong.empty()) return wrong;
      }
      const std::vector<View> before = std::exchange(seen, views());
      quiet_seconds = before == seen ? quiet_seconds + 1 : 0;
      if (quiet_seconds == 10) return {};
    }
    return fmt::format("liveness: the elections do not end, and have reached view {}", std::ranges::max(seen));
  }

  std::string check_restart() {
    set_victim(false);
    if (std::string wrong = check_writes(node::kWriteDeadline); !wrong.empty()) return wrong;
    set_victim(true);
    const Clock::Monotonic deadline = clock_.monotonic() + 45s;
    while (!any_other_node().peers().health.members.at(victim_).in_sync) {
      if (clock_.monotonic() > deadline) return "liveness: the restarted node does not get in sync";
      pass(kStep);
    }
    for (std::size_t index = 0; index < clients_.size(); ++index) {
      if (nodes_[victim_]->host(index).group().next_offset() < clients_[index].end) return "status: a node is in sync, but lacks records";
    }
    return check_settles();
  }

  std::string check_failover() {
    stall();
    if (std::string wrong = check_settles(); !wrong.empty()) return wrong;
    if (std::string wrong = check_writes(kFailoverMax); !wrong.empty()) return wrong;
    pass(between(0s, 1500ms));  // the partitions may or may not be idle by then
    set_victim(false);
    return check_writes(kFailoverMax);
  }

  SeededRandom random_;
  ManualClock clock_;
  std::vector<Client> clients_;  // by partition
  std::array<std::vector<Frame>, vsr::kReplicasMax> inboxes_;
  bus::PeerIndex victim_ = 0;
  bool is_stalled_ = false;
  bool lost_records_ = false;
  std::optional<Clock::Monotonic> write_interval_;  // the mean for each partition
  std::vector<std::unique_ptr<RoutedNode>> nodes_;  // last, because destroying a node completes its requests
};

}  // namespace

std::string run_overload(OverloadKind kind, std::uint64_t seed, bool fixed_timeouts) {
  return OverloadWorld(seed, fixed_timeouts).run(kind);
}

}  // namespace sluice::sim
