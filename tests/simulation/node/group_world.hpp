// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "core/base/u128.hpp"
#include "core/node/replication/group_peers.hpp"
#include "core/vsr/ids.hpp"
#include "tests/simulation/node/group_node.hpp"

namespace sluice::sim {

// What a run did, so that one that exercised nothing is seen.
struct GroupCounts {
  std::uint64_t views = 0;
  std::uint64_t committed = 0;
  std::uint64_t answered = 0;  // by a commit
  std::uint64_t refused = 0;   // by a replica that does not lead
  std::uint64_t undecided = 0;
  std::uint64_t repaired = 0;  // entries
  std::uint64_t truncations = 0;
  std::uint64_t kills = 0;
  std::uint64_t crashes = 0;  // at an operation of the storage
  std::uint64_t power_losses = 0;
  std::uint64_t blackouts = 0;  // of all machines at once
  std::uint64_t lost_logs = 0;
  std::uint64_t lost_disks = 0;
  std::uint64_t late_groups = 0;     // that began in a later view than the first
  std::uint64_t idle_kills = 0;      // of all processes at once, without a new entry since two machines had lost power
  std::uint64_t segments = 0;        // compared byte by byte
  std::uint64_t trims = 0;           // that the newest primary has asked for
  std::uint64_t installs = 0;        // checkpoints that took the place of a log
  std::uint64_t damages = 0;         // sectors of stored logs
  std::uint64_t damaged_ends = 0;    // of these, such that a start gives the log up
  std::uint64_t damaged_starts = 0;  // that went on all the same
  std::uint64_t mended = 0;          // segments, from the copies of others

  GroupCounts& operator+=(const GroupCounts& other);
  [[nodiscard]] std::string text() const;
};

inline constexpr std::chrono::milliseconds kIdle{50};  // what is under way ends in it

// Machines with the replicas of one group, a network between them, and clients, on one thread: the same seed is the same run. wrong() is
// the first thing that no fault excuses.
class GroupWorld {
 public:
  GroupWorld(const GroupMode& mode, std::uint64_t seed);

  // So long under every fault.
  void run(std::chrono::milliseconds time);
  // Nobody hears the newest primary for so long, nor does it hear anybody; clients go on to ask it.
  void part_with_primary(std::chrono::milliseconds time);
  // All machines lose power at once. Only where every entry is synced a group outlives that.
  void black_out();
  // A machine comes back with an empty disk while all others are there, and is then killed.
  void lose_a_disk();
  // A backup loses power, then two primaries, one after the other, and all processes are killed before anything new is written.
  void kill_all_when_idle();
  // Sealed segments are damaged on all machines but one each, then a header page on every machine, then on one what a start needs.
  void damage_logs();
  // No more faults, everybody starts, and a last few requests; then all must agree, and have answered.
  void heal();
  // Ends them all, and compares their files.
  void compare();

  [[nodiscard]] const std::string& wrong() const { return wrong_; }
  [[nodiscard]] GroupCounts counts();

 private:
  struct Committed {
    U128 identity;
    U128 body;
  };
  struct Letter {
    std::uint8_t from = 0;
    std::uint8_t to = 0;
    std::uint64_t start = 0;  // of the sender
    vsr::Message message;
    std::vector<vsr::Header> headers;
    ByteVector cargo;
  };
  struct Damage {
    std::uint8_t at = 0;
    std::string path;
    std::uint64_t position = 0;
    ByteVector was;

    [[nodiscard]] std::uint64_t end() const { return position + was.size(); }
  };
  class Links final : public node::ReplicaLinks {
   public:
    Links(GroupWorld& world, std::uint8_t from) : world_(world), from_(from) {}
    void send(vsr::ReplicaIndex to, const vsr::Message& message, const node::Cargo& cargo) override {
      world_.post(from_, to.value(), message, cargo);
    }

   private:
    GroupWorld& world_;
    std::uint8_t from_;
  };
  struct Place {
    std::unique_ptr<Links> links;
    std::unique_ptr<GroupNode> node;
    std::uint64_t start = 0;  // the newest
    Clock::Monotonic starts_at{};
    Clock::Monotonic stalls_until{};                         // its disk
    std::array<std::uint64_t, vsr::kReplicasMax> met{};      // the newest start of each other one that it has heard of
    std::array<Clock::Monotonic, vsr::kReplicasMax> last{};  // arrival there: a link keeps the order
    std::array<bool, vsr::kReplicasMax> cut{};               // nothing gets there
  };

  void pass_millisecond();
  void do_harm();
  void isolate(std::uint8_t at);
  void rest();
  void end_doubts();
  void work(std::uint8_t at);
  void start(std::uint8_t at);
  void stay_down(std::uint8_t at);
  [[nodiscard]] bool may_lose_power(std::uint8_t at);
  void post(std::uint8_t from, std::uint8_t to, const vsr::Message& message, const node::Cargo& cargo);
  void deliver();
  void propose(std::uint8_t at);
  void trim(std::uint8_t at);
  void on_answer(U128 body, const Result<node::Proposed>& outcome);
  void on_applied(std::uint8_t at, const entry::EntryHeader& header);
  [[nodiscard]] bool agree();
  void compare_with_first(std::uint8_t at);
  void find_wrong(std::string what);
  // group_damage.cpp
  void damage(std::uint8_t at, Op segment, std::uint64_t begin, std::uint64_t end);
  [[nodiscard]] std::vector<log::EntryLog::SegmentInfo> segments_to_damage(std::uint8_t at);
  void damage_somewhere(std::uint8_t at);
  void damage_pages();
  void damage_an_end();
  [[nodiscard]] bool has_damage(std::uint8_t at) const { return std::ranges::find(damages_, at, &Damage::at) != damages_.end(); }
  [[nodiscard]] bool is_whole();
  void become_whole();
  [[nodiscard]] bool happens(unsigned per_mille) { return harm_ && random_.below(1000) < per_mille; }

  const GroupMode mode_;
  const View created_;
  SeededRandom random_;
  ManualClock clock_;
  bool harm_ = true;
  bool asks_ = true;  // clients do, by themselves
  std::uint64_t starts_ = 0;
  std::multimap<Clock::Monotonic, Letter> network_;
  std::uint64_t proposals_ = 0;
  std::set<std::uint64_t> open_;       // of these, without an answer
  std::map<Op, Committed> committed_;  // what was applied there, by anybody, ever
  std::set<U128> refused_;             // bodies of which a client was told that nothing has happened
  View newest_view_;
  std::vector<Damage> damages_;  // that may still be there
  GroupCounts counts_;
  std::string wrong_;
  std::vector<Place> places_;  // last: whoever goes answers what it was asked
};

}  // namespace sluice::sim
