// SPDX-License-Identifier: Apache-2.0
// The part of a GroupHost that makes its log whole again from the copies of other replicas. docs/reference/replication.md, "Damage in a
// log".
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/log/errc.hpp"
#include "core/log/repair/mend.hpp"
#include "core/node/disk/scrub_pace.hpp"
#include "core/node/group/group_host.hpp"

namespace sluice::node {

void GroupHost::mend(const Error& damage) {
  const auto segment = log::segment_of_damage(damage);
  if (peers_ && segment) peers_->mending.segments.try_emplace(*segment);
}

// With each tick: what is missing is computed anew.
void GroupHost::go_on_mending() {
  Mending& it = peers_->mending;
  if (is_silent() || it.busy || it.segments.empty()) return;
  if (it.at && it.at->segment < log_->first_op()) end_mending();
  if (!it.at && !choose_damaged()) return;
  if (!it.wants) return look_for_damage();
  if (now() < it.ask_at || (SLUICE_MUTATED(kMendAskedOnce) && it.asked_to == it.next())) return;
  // A part of an answer may be enough.
  if (it.copies.size() > it.tried) return put_copies();
  ask_for_copies();
}

// A segment that is not sealed yet waits until it is, or for the next start.
bool GroupHost::choose_damaged() {
  Mending& it = peers_->mending;
  std::erase_if(it.segments, [this](const auto& segment) { return segment.first < log_->first_op(); });
  const DamagedSegment* first = nullptr;
  for (const auto& segment : log_->sealed_segments()) {
    const auto damaged = it.segments.find(segment.first_op);
    if (damaged == it.segments.end() || !segment.sealed || segment.last_op > commit_ || damaged->second.again_at > now()) continue;
    if (first != nullptr && damaged->second.again_at >= first->again_at) continue;
    first = &damaged->second;
    it.at = first->at.value_or(log::ScrubPlace{.segment = segment.first_op, .position = 0, .before = {}});
    it.wants = first->at.has_value();
    it.last_op = segment.last_op;
  }
  return first != nullptr;
}

void GroupHost::look_for_damage() {
  peers_->mending.busy = true;
  log_->scrub(*peers_->mending.at, kScrubStepBytes,
              guarded<log::ScrubStep>([this](const Result<log::ScrubStep>& step) { on_looked(step); }));
}

void GroupHost::on_looked(const Result<log::ScrubStep>& step) {
  Mending& it = peers_->mending;
  it.busy = false;
  if (is_silent() || !step) return;
  it.at = step->next;
  if (!step->at_end) return;
  if (!step->damage) {
    const Op segment = it.at->segment;
    end_mending();
    return machine_.on_mended(segment);
  }
  if (it.mended_at == it.at->position) return give_up_mending(*step->damage);
  it.wants = true;
  it.ask_at = {};
  if (it.at->position == 0) return put_copies();
  go_on_mending();
}

// Who does not answer may be away, or have it damaged too: each time it is the turn of the next one.
void GroupHost::ask_for_copies() {
  Mending& it = peers_->mending;
  if (++it.unanswered > kUnansweredMax) return put_off_mending();
  const vsr::ReplicaConfig& config = peers_->found.config;
  do {
    it.asked = vsr::ReplicaIndex(static_cast<std::uint8_t>((it.asked.value() + 1) % config.quorums.count()));
  } while (it.asked == config.self);
  // How many are damaged shows when they are there: the first that is sound names the one before it.
  const std::uint64_t count = std::clamp<std::uint64_t>(it.copies.size(), 1, kCopiesAskedMax);
  it.asked_to = std::min(it.last_op, it.next() + (count - 1));
  it.ask_at = now() + config.timing.resend;
  const View view = replica_.view();
  hold({.to = it.asked,
        .gate = {.view = view},
        .message = {.from = config.self, .view = view, .body = vsr::RequestEntries{.first = it.next(), .last = it.asked_to}}});
  release();
}

void GroupHost::take_copy(const entry::SharedEntry& copy) {
  Mending& it = peers_->mending;
  if (!it.wants || it.busy || copy.header().op != it.next() || copy.header().op > it.asked_to) return;
  it.unanswered = 0;
  const std::uint64_t bytes = it.bytes + copy.header().stored_bytes();
  if (bytes > kMendedBytesMax && !it.copies.empty()) {
    if (it.copies.size() > it.tried) return put_copies();
    return give_up_mending({log::Errc::kScrubDamage, "more is damaged in a row than can be mended"});
  }
  it.copies.push_back(copy);
  it.bytes = bytes;
  if (copy.header().op == it.asked_to) put_copies();
}

void GroupHost::put_copies() {
  Mending& it = peers_->mending;
  it.busy = true;
  it.tried = it.copies.size();
  log_->mend(*it.at, it.copies, guarded<bool>([this](const Result<bool>& outcome) { on_mended(outcome); }));
}

void GroupHost::on_mended(const Result<bool>& outcome) {
  Mending& it = peers_->mending;
  it.busy = false;
  if (is_silent()) return;
  if (outcome && !*outcome) {  // it needs more
    it.ask_at = {};
    return go_on_mending();
  }
  it.copies.clear();
  it.bytes = it.tried = 0;
  // Another replica may have the right one.
  if (!outcome && outcome.error().is(log::Errc::kUnknownEntry) && ++it.misfits < kMisfitsMax) return;
  if (!outcome) return give_up_mending(outcome.error());
  it.wants = false;
  it.misfits = 0;
  it.mended_at = it.at->position;
  it.segments[it.at->segment] = {};
  go_on_mending();  // it looks at what was written, and behind
}

void GroupHost::end_mending() {
  auto others = std::move(peers_->mending.segments);
  others.erase(peers_->mending.at->segment);
  peers_->mending = {.segments = std::move(others)};
}

// Nobody may have it: what others do have does not wait for that.
void GroupHost::put_off_mending() {
  Mending& it = peers_->mending;
  const Op lacking = it.next();
  DamagedSegment& segment = it.segments[it.at->segment];
  const bool is_news = !segment.at;
  segment.at = it.at;
  segment.pause = std::clamp(2 * segment.pause, kMendPauseMin, kMendPauseMax);
  segment.again_at = now() + segment.pause;
  it = {.segments = std::move(it.segments)};
  if (!is_news) return;
  machine_.on_warning(Error(log::Errc::kScrubDamage, fmt::format("op {} is damaged here, and no other replica has sent it yet", lacking))
                          .with("while", "mending a damaged segment from other replicas"));
}

// Until the damage is met again.
void GroupHost::give_up_mending(const Error& error) {
  end_mending();
  machine_.on_warning(Error(error).with("while", "mending a damaged segment from other replicas"));
}

}  // namespace sluice::node
