// SPDX-License-Identifier: Apache-2.0
// What a group of several comes to when nothing disturbs it any more.
#include <algorithm>

#include <fmt/format.h>

#include "core/log/format/frontier.hpp"
#include "tests/simulation/node/group_world.hpp"

namespace sluice::sim {
namespace {

constexpr std::chrono::milliseconds kRestMax{30'000};  // until a group without faults agrees
constexpr std::chrono::milliseconds kElectionMax{1000};
constexpr std::uint64_t kLastRequests = 5;

// Only these say when a replica was synced and how often it truncated, until the segment is sealed.
void blank_slots(ByteVector& segment) {
  const auto from = segment.begin() + static_cast<std::ptrdiff_t>(log::frontier_position(0));
  std::fill(from, from + static_cast<std::ptrdiff_t>(log::kFrontierSlots * log::kFrontierSlotBytes), std::byte{0});
}

// By name. An empty one at the end waits for an entry that never came.
std::map<std::string, ByteVector> segments_of(SimStorage& machine) {
  std::map<std::string, ByteVector> out;
  const auto names = machine.process().list(kGroupDirectory);
  for (const std::string& name : *names) {
    if (name.ends_with(".log")) out[name] = *machine.buffered(std::string(kGroupDirectory) + "/" + name);
  }
  if (!out.empty() && out.rbegin()->second.size() <= log::kSegmentPageBytes) out.erase(std::prev(out.end()));
  // A truncation may still reach into these.
  std::size_t open = 2;
  for (auto segment = out.rbegin(); segment != out.rend() && open > 0; ++segment, --open) blank_slots(segment->second);
  return out;
}

}  // namespace

GroupCounts& GroupCounts::operator+=(const GroupCounts& other) {
  views += other.views;
  committed += other.committed;
  answered += other.answered;
  refused += other.refused;
  undecided += other.undecided;
  repaired += other.repaired;
  truncations += other.truncations;
  kills += other.kills;
  crashes += other.crashes;
  power_losses += other.power_losses;
  blackouts += other.blackouts;
  lost_logs += other.lost_logs;
  lost_disks += other.lost_disks;
  late_groups += other.late_groups;
  idle_kills += other.idle_kills;
  segments += other.segments;
  trims += other.trims;
  installs += other.installs;
  damages += other.damages;
  damaged_ends += other.damaged_ends;
  damaged_starts += other.damaged_starts;
  mended += other.mended;
  return *this;
}

std::string GroupCounts::text() const {
  return fmt::format(
      "{} views, {} entries committed, {} requests answered, {} refused, {} undecided, {} entries repaired, {} truncations, {} kills, {} "
      "crashes at an operation, {} machines and {} times all without power, {} logs and {} disks lost, {} groups that began later, {} "
      "times all killed while idle, {} segments compared, {} trims, {} checkpoints installed, {} sectors damaged, {} starts "
      "with damage and {} that gave a log up for it, {} segments mended",

      views, committed, answered, refused, undecided, repaired, truncations, kills, crashes, power_losses, blackouts, lost_logs, lost_disks,
      late_groups, idle_kills, segments, trims, installs, damages, damaged_starts, damaged_ends, mended);
}

GroupCounts GroupWorld::counts() {
  GroupCounts out = counts_;
  out.committed = committed_.size();
  for (const Place& place : places_) {
    out.truncations += place.node->truncations();
    out.lost_logs += place.node->lost_logs();
    out.damaged_starts += place.node->damaged_starts();
    out.mended += place.node->mended_segments();
  }
  return out;
}

bool GroupWorld::agree() {
  if (!open_.empty() || !std::ranges::all_of(places_, [](const Place& place) { return place.node->is_up(); })) return false;
  const vsr::Replica& first = places_[0].node->host().replica();
  return std::ranges::all_of(places_, [&](const Place& place) {
    node::GroupHost& host = place.node->host();
    const vsr::Replica& replica = host.replica();
    return replica.status() == vsr::Status::kNormal && replica.view() == first.view() && replica.head() == first.head() &&
           host.commit() == first.head().op && host.log().acknowledged_op() == first.head().op;
  });
}

// Without faults and without clients, until all agree.
void GroupWorld::rest() {
  harm_ = asks_ = false;
  for (Place& place : places_) {
    place.cut.fill(false);
    place.stalls_until = place.starts_at = {};
    place.node->machine().plan().clear();
  }
  const auto patience = clock_.monotonic() + kRestMax;
  do {
    pass_millisecond();
    if (clock_.monotonic() < patience) continue;
    std::string all;
    for (const Place& place : places_) all += place.node->text();
    find_wrong(fmt::format("no rest, {} requests without an answer: {}", open_.size(), all));
  } while (wrong_.empty() && !agree());
  run(kIdle);  // what they still write
}

void GroupWorld::heal() {
  rest();
  for (std::uint64_t asked = 0; asked < kLastRequests && wrong_.empty(); ++asked) {
    for (std::uint8_t i = 0; i < places_.size(); ++i) {
      if (places_[i].node->host().replica().leads()) propose(i);
    }
    rest();
  }
}

// One more loss of power would be one too many. Nothing has to be written for it.
void GroupWorld::end_doubts() {
  rest();
  const auto patience = clock_.monotonic() + kRestMax;
  while (wrong_.empty() && std::ranges::any_of(places_, [](const Place& place) { return place.node->in_doubt(); })) {
    pass_millisecond();
    if (clock_.monotonic() >= patience) find_wrong("a doubt does not end");
  }
}

void GroupWorld::lose_a_disk() {
  end_doubts();
  become_whole();
  if (!wrong_.empty()) return;
  const auto at = static_cast<std::uint8_t>(random_.below(places_.size()));
  ++counts_.lost_disks;
  places_[at].node->lose_disk();
  rest();
  places_[at].node->end_process();
  rest();
  harm_ = asks_ = true;
}

void GroupWorld::kill_all_when_idle() {
  end_doubts();
  become_whole();
  const auto leads = [](const Place& place) { return place.node->host().replica().leads(); };
  asks_ = true;  // the log of one that loses power while it writes names more than it has
  run(kIdle);
  if (!wrong_.empty()) return;
  ++counts_.power_losses;
  std::ranges::find_if_not(places_, leads)->node->lose_power(random_.next());
  end_doubts();
  for (int losses = 0; losses < 2 && wrong_.empty(); ++losses) {
    const auto primary = std::ranges::find_if(places_, leads);
    if (primary == places_.end()) return find_wrong("nobody leads a group at rest");
    ++counts_.power_losses;
    primary->node->lose_power(random_.next());
    // Another one leads by then, and to take over its log ends the doubt.
    primary->starts_at = clock_.monotonic() + kElectionMax;
    run(kElectionMax);
    rest();
  }
  if (!wrong_.empty()) return;
  ++counts_.idle_kills;
  for (Place& place : places_) place.node->end_process();
  rest();
  harm_ = asks_ = true;
}

void GroupWorld::compare() {
  become_whole();
  std::size_t closed = 0;
  for (const Place& place : places_) {
    place.node->host().close([this, &closed](const Result<void>& outcome) {
      ++closed;
      if (!outcome) find_wrong("it does not close: " + outcome.error().to_string());
    });
  }
  for (std::uint64_t steps = 0; closed < places_.size() && steps < kIdleStepsMax; ++steps) {
    for (const Place& place : places_) place.node->work();
  }
  if (closed < places_.size()) return find_wrong("some do not close");
  const Op newest = committed_.empty() ? Op(0) : committed_.rbegin()->first;
  const Op kept = places_[0].node->host().commit();
  if (newest != kept) return find_wrong(fmt::format("op {} was committed, and the group ends at op {}", newest, kept));
  for (const auto& [op, committed] : committed_) {
    if (refused_.contains(committed.body))
      return find_wrong(fmt::format("op {} is committed, and its client was told that nothing has happened", op));
  }
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    GroupNode& node = *places_[i].node;
    if (const Offset first = node.host().log().first_offset(); first > node.state().floor_offset())
      return find_wrong(fmt::format("replica {} begins at offset {}, and what is retained at {}", i, first, node.state().floor_offset()));
    if (i > 0) compare_with_first(i);
  }
}

void GroupWorld::compare_with_first(std::uint8_t at) {
  if (places_[at].node->state() != places_[0].node->state()) return find_wrong(fmt::format("replica {} has another state than 0", at));
  auto here = segments_of(places_[at].node->machine());
  auto first = segments_of(places_[0].node->machine());
  // Each lets go what is trimmed when it comes to it.
  if (!here.empty()) first.erase(first.begin(), first.lower_bound(here.begin()->first));
  if (!first.empty()) here.erase(here.begin(), here.lower_bound(first.begin()->first));
  if (here.size() != first.size()) return find_wrong(fmt::format("replica {} has {} segments, 0 has {}", at, here.size(), first.size()));
  for (const auto& [name, bytes] : first) {
    const auto found = here.find(name);
    if (found == here.end()) return find_wrong(fmt::format("replica {} has no {}", at, name));
    ++counts_.segments;
    if (found->second == bytes) continue;
    const auto differs = std::ranges::mismatch(found->second, bytes).in1 - found->second.begin();
    return find_wrong(
        fmt::format("replica {} and 0 differ in {} at byte {} of {} and {}", at, name, differs, found->second.size(), bytes.size()));
  }
}

}  // namespace sluice::sim
