// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/clock.hpp"
#include "core/node/group/group_host.hpp"
#include "core/node/replication/open_replica.hpp"
#include "core/node/replication/state_log.hpp"
#include "core/node/replication/state_writer.hpp"
#include "tests/simulation/storage/sim_io_queue.hpp"
#include "tests/simulation/storage/sim_storage.hpp"

namespace sluice::sim {

// Three machines, each with a `Host` of the same group: a PartitionHost or a CatalogHost. Messages take a millisecond, disks no time, and
// the hosts' own timers run. A test says which process dies.
template <typename Host>
class SeveralHosts : public ::testing::Test {
 protected:
  static constexpr std::uint8_t kReplicas = 3;
  // Of a replica that was opened, whose log is known to be committed up to `applied`.
  virtual std::unique_ptr<Host> make(node::OpenedReplica opened, Op applied, const node::GroupStart& start,
                                     std::unique_ptr<node::GroupPeers> peers) = 0;

  SeveralHosts(GroupId group, Incarnation incarnation) : group_(group), incarnation_(incarnation) {
    for (std::uint8_t at = 0; at < kReplicas; ++at) places_.push_back(std::make_unique<Place>(*this, at));
  }
  void TearDown() override {
    for (std::uint8_t at = 0; at < kReplicas; ++at) kill(at);
  }

  void start(std::uint8_t at) {
    Place& place = *places_[at];
    log::LogOptions options;
    options.directory = "/data/groups/1-1";
    options.group = group_;
    options.incarnation = incarnation_;
    options.segment_bytes = log::kSegmentPageBytes + 3000;
    options.clock = &clock_;
    options.after = [this, &place](std::chrono::nanoseconds delay, std::move_only_function<void()> task) {
      place.timers.emplace(clock_.monotonic() + delay, std::move(task));
    };
    ASSERT_TRUE(place.machine.process().make_directories("/data/groups").has_value());
    place.state_log = *node::StateLog::open(place.machine.process(), "/data");
    place.states.emplace(*place.state_log, place.queue, options.after);
    place.started = ++starts_;
    auto opened = node::open_replica(place.machine.process(), place.queue, options, *place.state_log,
                                     {.self = vsr::ReplicaIndex(at),
                                      .quorums = *vsr::Quorums::of(kReplicas),
                                      .nonce = place.started,
                                      .jitter_seed = at,
                                      .member_since = place.member_since,
                                      .always_synced = true});
    ASSERT_TRUE(opened.has_value()) << opened.error().to_string();
    const Op applied = opened->found.applied();
    auto peers = std::make_unique<node::GroupPeers>(place, std::move(opened->found), std::move(opened->transfers));
    place.host = make(*std::move(opened), applied, {.states = *place.states}, std::move(peers));
  }
  void start_all() {
    for (std::uint8_t at = 0; at < kReplicas; ++at) start(at);
    pass(std::chrono::milliseconds(200));
  }
  void kill(std::uint8_t at) {
    Place& place = *places_[at];
    place.host.reset();
    place.states.reset();
    place.timers.clear();
    place.queue.drop();
    place.machine.process_crash();
  }
  // Of a replica that was killed.
  void replace_disk(std::uint8_t at) {
    machine(at).restore(SimStorage().snapshot());
    places_[at]->member_since = Op(incarnation_.value() + 1);
  }
  [[nodiscard]] bool is_up(std::uint8_t at) const { return places_[at]->host != nullptr; }
  [[nodiscard]] SimStorage& machine(std::uint8_t at) { return places_[at]->machine; }
  [[nodiscard]] SimIoQueue& queue(std::uint8_t at) { return places_[at]->queue; }
  void pass(std::chrono::milliseconds time) {
    for (; time.count() > 0; --time) pass_millisecond();
  }
  [[nodiscard]] Host& host(std::uint8_t at) { return *places_[at]->host; }
  // The one that leads, once there is one.
  [[nodiscard]] std::uint8_t leader() {
    for (int waited = 0; waited < 5000; ++waited) {
      for (std::uint8_t at = 0; at < kReplicas; ++at) {
        if (places_[at]->host && host(at).leads()) return at;
      }
      pass_millisecond();
    }
    ADD_FAILURE() << "nobody leads";
    return 0;
  }

  ManualClock clock_;

 private:
  struct Letter {
    std::uint8_t from = 0;
    std::uint8_t to = 0;
    std::uint64_t started = 0;  // the process that sent it
    vsr::Message message;
    std::vector<vsr::Header> headers;
    std::shared_ptr<const ByteVector> cargo;
  };
  struct Place final : node::ReplicaLinks {
    Place(SeveralHosts& all, std::uint8_t index) : world(all), at(index), machine({.seed = index, .file_sync_commits_names = true}) {}
    void send(vsr::ReplicaIndex to, const vsr::Message& message, const node::Cargo& cargo) override {
      world.network_.push_back({at, to.value(), started, message, vsr::headers_of(message),
                                std::make_shared<const ByteVector>(cargo.bytes.begin(), cargo.bytes.end())});
    }

    SeveralHosts& world;
    const std::uint8_t at;
    SimStorage machine;
    SimIoQueue queue{machine, 1};
    std::unique_ptr<node::StateLog> state_log;
    std::optional<node::StateWriter> states;
    std::multimap<Clock::Monotonic, std::move_only_function<void()>> timers;
    std::uint64_t started = 0;
    Op member_since;
    std::unique_ptr<Host> host;
  };

  void pass_millisecond() {
    clock_.advance(std::chrono::milliseconds(1));
    for (Letter& letter : std::exchange(network_, {})) {
      Place& to = *places_[letter.to];
      if (!to.host || !places_[letter.from]->host || letter.started != places_[letter.from]->started) continue;
      vsr::point_to(letter.message, letter.headers);
      to.host->receive(letter.message, {*letter.cargo, letter.cargo});
    }
    for (const auto& place : places_) {
      while (!place->timers.empty() && place->timers.begin()->first <= clock_.monotonic())
        place->timers.extract(place->timers.begin()).mapped()();
      place->queue.run_until_idle();
    }
  }

  const GroupId group_;
  const Incarnation incarnation_;
  std::uint64_t starts_ = 0;
  std::vector<Letter> network_;
  std::vector<std::unique_ptr<Place>> places_;
};

}  // namespace sluice::sim
