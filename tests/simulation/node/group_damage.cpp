// SPDX-License-Identifier: Apache-2.0
// Damage to the stored logs of a group. Of each entry one sound copy is left, on a machine that does not lose it.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "core/log/format/frontier.hpp"
#include "core/log/format/segment_page.hpp"
#include "tests/simulation/node/group_world.hpp"
#include "tests/simulation/storage/write_back.hpp"

namespace sluice::sim {
namespace {

constexpr std::chrono::milliseconds kMendedMax{30'000};
constexpr std::size_t kDamagedAtOnce = 6;  // segments

std::string path_of(Op segment) {
  return fmt::format("{}/{}", kGroupDirectory, log::segment_name(segment));
}

}  // namespace

// One sector between these bytes, or the part of it that lies there: a bit flips, it is lost, or a write meets it that was meant for
// another.
void GroupWorld::damage(std::uint8_t at, Op segment, std::uint64_t begin, std::uint64_t end) {
  SimStorage& machine = places_[at].node->machine();
  const std::string path = path_of(segment);
  const ByteVector file = *machine.buffered(path);
  const std::uint64_t somewhere = begin + random_.below(end - begin);
  const std::uint64_t from = std::max(begin, somewhere / kSectorBytes * kSectorBytes);
  const std::uint64_t to = std::min(end, (somewhere / kSectorBytes + 1) * kSectorBytes);
  const Bytes was = Bytes(file).subspan(from, to - from);
  damages_.push_back({at, path, from, {was.begin(), was.end()}});
  ++counts_.damages;
  switch (random_.below(3)) {
    case 0:
      return machine.flip_bit(path, somewhere, static_cast<unsigned>(random_.below(8)));
    case 1:
      return machine.replace(path, from, ByteVector(to - from));
    default:
      return machine.replace(path, from, Bytes(file).subspan(random_.below(file.size() - (to - from) + 1), to - from));
  }
}

// What a start goes on without. The rest of a damaged log it gives up, and one more lost log may be one too many.
std::vector<log::EntryLog::SegmentInfo> GroupWorld::segments_to_damage(std::uint8_t at) {
  if (!places_[at].node->is_up()) return {};
  const log::EntryLog& log = places_[at].node->host().log();
  auto segments = log.sealed_segments();
  std::erase_if(segments, [&](const auto& segment) { return !segment.sealed || segment.last_op >= log.checkpoint_op(); });
  return segments;
}

void GroupWorld::damage_somewhere(std::uint8_t at) {
  const auto segments = segments_to_damage(at);
  if (segments.empty() || !is_whole() || !may_lose_power(at)) return;
  const auto& segment = segments[random_.below(segments.size())];
  damage(at, segment.first_op, log::kSegmentPageBytes, segment.bytes);
}

// Also if the file has gone meanwhile. What was filled anew may not be synced yet.
bool GroupWorld::is_whole() {
  const auto has = [](const ByteVector& file, const Damage& damage) {
    return file.size() >= damage.end() && std::ranges::equal(Bytes(file).subspan(damage.position, damage.was.size()), damage.was);
  };
  std::erase_if(damages_, [&](const Damage& damage) {
    const SimStorage& machine = places_[damage.at].node->machine();
    const auto buffered = machine.buffered(damage.path);
    const auto stable = machine.stable(damage.path);
    return !buffered || (has(*buffered, damage) && (!stable || stable->size() < damage.end() || has(*stable, damage)));
  });
  return damages_.empty();
}

void GroupWorld::become_whole() {
  const auto patience = clock_.monotonic() + kMendedMax;
  while (wrong_.empty() && !is_whole()) {
    // What takes the place of damage behind the last sync is on the device with the next one.
    for (const Place& place : places_) {
      if (place.node->is_up()) place.node->host().flush();
    }
    run(kIdle);
    if (clock_.monotonic() < patience) continue;
    const Damage& left = damages_.front();
    find_wrong(fmt::format("{} has damage in {} at byte {}", places_[left.at].node->text(), left.path, left.position));
  }
}

void GroupWorld::damage_logs() {
  end_doubts();
  for (const Place& place : places_) place.node->host().request_checkpoint();
  run(kIdle);
  std::map<Op, std::vector<std::pair<std::uint8_t, std::uint64_t>>> copies;
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    for (const auto& segment : segments_to_damage(i)) copies[segment.first_op].emplace_back(i, segment.bytes);
  }
  if (!wrong_.empty()) return;
  while (copies.size() > kDamagedAtOnce) copies.erase(std::next(copies.begin(), static_cast<std::ptrdiff_t>(random_.below(copies.size()))));
  for (auto& [segment, holders] : copies) {
    holders.erase(holders.begin() + static_cast<std::ptrdiff_t>(random_.below(holders.size())));
    for (const auto& [at, bytes] : holders) damage(at, segment, log::kSegmentPageBytes, bytes);
  }
  // For some of them a start is what meets it first.
  for (std::size_t i = random_.below(2); i < places_.size(); i += 2) places_[i].node->end_process();
  become_whole();
  rest();
  damage_pages();
  damage_an_end();
  harm_ = asks_ = true;
}

// Those follow from the entries: no copy is needed.
void GroupWorld::damage_pages() {
  if (!wrong_.empty()) return;
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    const auto segments = segments_to_damage(i);
    if (!segments.empty()) damage(i, segments[random_.below(segments.size())].first_op, 0, log::frontier_position(log::kFrontierSlots));
  }
  become_whole();
}

// What a start needs: it gives the log up, and gets all of it from the others.
void GroupWorld::damage_an_end() {
  const auto at = static_cast<std::uint8_t>(random_.below(places_.size()));
  GroupNode& node = *places_[at].node;
  // A sync says what was durable before it.
  for (int syncs = 0; syncs < 2 && wrong_.empty(); ++syncs) {
    heal();
    node.host().flush();
    run(kIdle);
  }
  if (!wrong_.empty()) return;
  const log::EntryLog& log = node.host().log();
  const Op active = log.sealed_segments().empty() ? log.first_op() : log.sealed_segments().back().last_op.next();
  const auto file = node.machine().buffered(path_of(active));
  const auto slots = log::read_slots(Bytes(*file).first(log::kSegmentPageBytes), active);
  const std::uint64_t durable = slots->newest->durable.position;
  if (durable <= log::kSegmentPageBytes) return;
  damage(at, active, log::kSegmentPageBytes, durable);
  ++counts_.damaged_ends;
  node.end_process();
  rest();
  become_whole();
}

}  // namespace sluice::sim
