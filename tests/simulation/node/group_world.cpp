// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/node/group_world.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "core/node/errc.hpp"
#include "tests/simulation/log/sample_batch.hpp"

namespace sluice::sim {
namespace {

constexpr std::chrono::milliseconds kStep{1};
constexpr std::uint64_t kScrubEvery = 10;       // milliseconds
constexpr std::uint64_t kStepsOfCalmDisk = 20;  // in a millisecond

entry::EntryDraft batch_numbered(std::uint64_t number, std::size_t bytes) {
  std::string text = fmt::format("record {} ", number);
  text.resize(std::max(text.size(), bytes), static_cast<char>('a' + number % 26));
  return sample_batch(std::move(text));
}

}  // namespace

GroupWorld::GroupWorld(const GroupMode& mode, std::uint64_t seed)
    : mode_(mode), created_(static_cast<std::uint32_t>(seed % 3)), random_(seed), places_(mode.replicas) {
  counts_.late_groups = created_ > View(0) ? 1 : 0;
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    places_[i].links = std::make_unique<Links>(*this, i);
    places_[i].node = std::make_unique<GroupNode>(mode_, created_, i, random_.next(), clock_, *places_[i].links,
                                                  [this, i](const entry::EntryHeader& header) { on_applied(i, header); });
  }
}

void GroupWorld::find_wrong(std::string what) {
  if (wrong_.empty()) wrong_ = fmt::format("at {} ms: {}", clock_.monotonic() / std::chrono::milliseconds(1), what);
}

void GroupWorld::run(std::chrono::milliseconds time) {
  const auto end = clock_.monotonic() + time;
  while (clock_.monotonic() < end && wrong_.empty()) pass_millisecond();
}

void GroupWorld::pass_millisecond() {
  clock_.advance(kStep);
  if (happens(6)) do_harm();
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    if (!places_[i].node->is_up() && clock_.monotonic() >= places_[i].starts_at) start(i);
    work(i);
  }
  deliver();
  if (asks_ && random_.below(10) == 0) propose(static_cast<std::uint8_t>(random_.below(places_.size())));
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    if (!places_[i].node->is_up()) continue;
    if (clock_.monotonic() / kStep % kScrubEvery == i && !places_[i].node->has_to_end()) places_[i].node->scrub();
    // Never so much is lost at a time.
    if (const auto still = places_[i].node->host().standstill()) find_wrong(still->to_string());
    const vsr::Replica& replica = places_[i].node->host().replica();
    if (replica.leads() && replica.view() > newest_view_) {
      newest_view_ = replica.view();
      ++counts_.views;
    }
    if (asks_ && replica.leads() && random_.below(5) == 0) propose(i);
    if (asks_ && replica.leads() && random_.below(200) == 0) trim(i);
  }
}

void GroupWorld::do_harm() {
  const auto at = static_cast<std::uint8_t>(random_.below(places_.size()));
  const auto other = static_cast<std::uint8_t>(random_.below(places_.size()));
  Place& place = places_[at];
  switch (random_.below(13)) {
    case 0:
    case 1:
      ++counts_.kills;
      place.node->end_process();
      return stay_down(at);
    case 2:
      if (!may_lose_power(at)) return;
      ++counts_.power_losses;
      place.node->lose_power(random_.next());
      return stay_down(at);
    case 3:
      if (mode_.synced && random_.below(3) == 0) black_out();
      return;
    case 4:
    case 5:
      return place.node->machine().plan().add(Fault::crash(1 + random_.below(60), static_cast<FaultPoint>(random_.below(3))));
    case 6:
      return place.node->machine().plan().add(Fault::error(1 + random_.below(60), EIO, static_cast<FaultPoint>(random_.below(3))));
    case 7:
      place.stalls_until = clock_.monotonic() + std::chrono::milliseconds(random_.below(1200));
      return;
    case 8:
      place.cut.at(other) = true;
      return;
    case 9:
    case 10:
      return isolate(at);
    case 11:
      return damage_somewhere(at);
    default:
      for (Place& any : places_) any.cut.fill(false);
  }
}

void GroupWorld::black_out() {
  ++counts_.blackouts;
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    places_[i].node->lose_power(random_.next());
    stay_down(i);
  }
}

void GroupWorld::isolate(std::uint8_t at) {
  for (std::uint8_t i = 0; i < places_.size(); ++i) places_[at].cut.at(i) = places_[i].cut.at(at) = true;
}

void GroupWorld::part_with_primary(std::chrono::milliseconds time) {
  std::optional<std::uint8_t> newest;
  const auto view_of = [this](std::uint8_t at) { return places_[at].node->host().view(); };
  for (std::uint8_t i = 0; i < places_.size(); ++i) {
    const bool leads = places_[i].node->is_up() && places_[i].node->host().replica().leads();
    if (leads && (!newest || view_of(i) > view_of(*newest))) newest = i;
  }
  if (newest) isolate(*newest);
  harm_ = false;
  run(time);
  harm_ = true;
  for (Place& place : places_) place.cut.fill(false);
}

// What was acknowledged from the page cache is there as long as not too many lose theirs at a time.
bool GroupWorld::may_lose_power(std::uint8_t at) {
  if (mode_.synced) return true;
  std::size_t doubtful = 1;
  for (std::uint8_t i = 0; i < places_.size(); ++i) doubtful += i != at && (places_[i].node->in_doubt() || has_damage(i)) ? 1 : 0;
  return doubtful <= places_.size() / 2;
}

void GroupWorld::stay_down(std::uint8_t at) {
  places_[at].starts_at = clock_.monotonic() + std::chrono::milliseconds(harm_ ? random_.below(700) : 0);
}

void GroupWorld::start(std::uint8_t at) {
  Place& place = places_[at];
  place.start = ++starts_;
  if (happens(100)) place.node->machine().plan().add(Fault::crash(1 + random_.below(40), static_cast<FaultPoint>(random_.below(3))));
  const auto started = place.node->start(place.start);
  if (started) return;
  const auto& trace = place.node->machine().plan().trace();
  const bool is_excused = std::ranges::any_of(trace, [](const Operation& operation) { return !operation.fault.empty(); });
  if (!is_excused) find_wrong(fmt::format("replica {} does not start: {}", at, started.error().to_string()));
  place.node->end_process();
  stay_down(at);
}

void GroupWorld::work(std::uint8_t at) {
  Place& place = places_[at];
  if (!place.node->is_up()) return;
  if (clock_.monotonic() >= place.stalls_until) {
    for (std::uint64_t i = harm_ ? random_.below(8) : kStepsOfCalmDisk; i > 0 && !place.node->has_to_end(); --i) place.node->work();
  }
  if (!place.node->has_to_end() && clock_.monotonic() >= place.node->host().next_deadline()) place.node->host().tick();
  if (!mode_.synced && happens(5) && !place.node->has_to_end()) place.node->host().flush();
  if (happens(3) && !place.node->has_to_end()) place.node->host().request_checkpoint();
  if (!place.node->has_to_end()) {
    if (!place.node->leaves()) return;
    ++counts_.installs;
    place.starts_at = clock_.monotonic();
    return;
  }
  ++counts_.crashes;
  if (random_.below(2) == 0 && may_lose_power(at)) {
    place.node->lose_power(random_.next());
  } else {
    place.node->end_process();
  }
  stay_down(at);
}

void GroupWorld::post(std::uint8_t from, std::uint8_t to, const vsr::Message& message, const node::Cargo& cargo) {
  if (places_[from].cut.at(to) || happens(20)) return;
  Letter letter{from, to, places_[from].start, message, vsr::headers_of(message), {cargo.bytes.begin(), cargo.bytes.end()}};
  if (!letter.cargo.empty() && happens(2)) letter.cargo[random_.below(letter.cargo.size())] ^= std::byte{1};
  Clock::Monotonic& last = places_[from].last.at(to);
  last = std::max(last, clock_.monotonic() + std::chrono::microseconds(100 + random_.below(harm_ ? 4000 : 1000)));
  // A repeated one comes whenever it likes.
  if (happens(20)) network_.emplace(last + std::chrono::milliseconds(random_.below(50)), letter);
  network_.emplace(last, std::move(letter));
}

void GroupWorld::deliver() {
  while (!network_.empty() && network_.begin()->first <= clock_.monotonic()) {
    Letter letter = std::move(network_.begin()->second);
    network_.erase(network_.begin());
    Place& place = places_[letter.to];
    // What comes through a connection of an earlier start.
    if (!place.node->is_up() || place.node->has_to_end() || letter.start < place.met.at(letter.from)) continue;
    place.met.at(letter.from) = letter.start;
    vsr::point_to(letter.message, letter.headers);
    counts_.repaired += std::holds_alternative<vsr::RepairEntry>(letter.message.body) ? 1 : 0;
    const auto bytes = std::make_shared<const ByteVector>(std::move(letter.cargo));
    place.node->host().receive(letter.message, {*bytes, bytes});
  }
}

void GroupWorld::propose(std::uint8_t at) {
  GroupNode& node = *places_[at].node;
  if (!node.is_up() || node.has_to_end()) return;
  const std::uint64_t number = ++proposals_;
  entry::EntryDraft draft = batch_numbered(number, random_.below(10) == 0 ? 1500 : 40 + random_.below(400));
  const U128 body = draft.header().body_checksum;
  open_.insert(number);
  node.host().propose(std::move(draft), mode_.synced || random_.below(10) == 0,
                      [this, number, body](const Result<node::Proposed>& outcome) {
                        if (open_.erase(number) == 0) find_wrong(fmt::format("request {} is answered twice", number));
                        on_answer(body, outcome);
                      });
}

// What retention would let go: some of the whole segments.
void GroupWorld::trim(std::uint8_t at) {
  GroupNode& node = *places_[at].node;
  const auto whole = node.host().log().sealed_segments();
  if (whole.empty()) return;
  const Offset floor = whole[random_.below(whole.size())].next_offset;
  if (floor <= node.state().floor_offset()) return;
  ++counts_.trims;
  auto draft = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, encode(partition::Trim{floor}));
  SLUICE_ASSERT(draft.has_value(), "{}", draft.error().to_string());
  node.host().propose(*std::move(draft), mode_.synced, [](const Result<node::Proposed>&) {});
}

void GroupWorld::on_answer(U128 body, const Result<node::Proposed>& outcome) {
  if (!outcome) {
    if (outcome.error().is(node::Errc::kNotPrimary)) refused_.insert(body);
    counts_.refused += outcome.error().is(node::Errc::kNotPrimary) ? 1 : 0;
    counts_.undecided += outcome.error().is(node::Errc::kUndecided) ? 1 : 0;
    return;
  }
  ++counts_.answered;
  const auto committed = committed_.find(outcome->op);
  if (committed == committed_.end() || committed->second.body != body)
    find_wrong(fmt::format("a client is told that its entry is op {}, and it is not", outcome->op));
}

// Nobody ever applies another entry as that op, before or after whatever happens.
void GroupWorld::on_applied(std::uint8_t at, const entry::EntryHeader& header) {
  const auto [known, is_new] = committed_.try_emplace(header.op, Committed{header.identity, header.body_checksum});
  if (!is_new && known->second.identity != header.identity)
    find_wrong(fmt::format("replica {} applies another op {} than others", at, header.op));
}

}  // namespace sluice::sim
