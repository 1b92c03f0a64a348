// SPDX-License-Identifier: Apache-2.0
#include "tests/simulation/node/routed_world.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/partition/errc.hpp"
#include "tests/simulation/log/sample_batch.hpp"

namespace sluice::sim {

RoutedWorld::RoutedWorld(std::size_t nodes, std::uint64_t seed) : random_(seed) {
  for (std::size_t from = 0; from < nodes; ++from) {
    // Peers confirm the responses of a node with the initial level themselves.
    const auto level = random_.below(3) == 0 ? metadata::FeatureLevel::kInitial : metadata::kNewestFeatureLevel;
    const auto transport = [this, from](bus::PeerIndex to, node::FrameType type, ByteVector bytes) {
      Link& link = links_.at(from).at(to);
      if (!link.cut) link.frames.push_back({clock_.monotonic() + std::chrono::milliseconds(1 + random_.below(4)), type, std::move(bytes)});
    };
    nodes_.push_back(std::make_unique<RoutedNode>(narrow<bus::PeerIndex>(from), nodes, RoutedOptions{.level = level}, clock_, transport));
    nodes_.back()->start();
  }
}

void RoutedWorld::pass(std::chrono::milliseconds time) {
  for (; time.count() > 0; --time) pass_millisecond();
}

void RoutedWorld::pass_between(std::uint64_t least_ms, std::uint64_t most_ms) {
  pass(std::chrono::milliseconds(least_ms + random_.below(most_ms - least_ms)));
}

void RoutedWorld::pass_millisecond() {
  clock_.advance(std::chrono::milliseconds(1));
  for (std::size_t at = 0; at < nodes_.size(); ++at) {
    if (!runs(at)) continue;
    if (producing_ && random_.below(60) == 0) produce(at, random_.below(2) == 0);
    if (random_.below(20) == 0) read(at, random_.below(2) == 0);
    nodes_[at]->work();
    for (std::size_t from = 0; from < nodes_.size(); ++from) {
      std::deque<Frame>& frames = links_.at(from).at(at).frames;
      for (; !frames.empty() && frames.front().due <= clock_.monotonic(); frames.pop_front()) {
        nodes_[at]->receive(narrow<bus::PeerIndex>(from), frames.front().type, std::move(frames.front().bytes));
      }
    }
  }
}

// A cut is silent. Both ends learn of the loss when they connect again.
void RoutedWorld::set_link(std::size_t a, std::size_t b, bool up) {
  for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
    links_.at(from).at(to) = {.cut = !up, .frames = {}};
    if (up) nodes_[from]->on_link_change(narrow<bus::PeerIndex>(to));
  }
}

void RoutedWorld::set_links(std::size_t node, bool up) {
  for (std::size_t other = 0; other < nodes_.size(); ++other) {
    if (other != node) set_link(node, other, up);
  }
}

std::size_t RoutedWorld::newest_primary() {
  View newest;
  for (const auto& node : nodes_) {
    if (node->is_up() && node->host().leads()) newest = std::max(newest, node->host().group().view());
  }
  return newest.value() % nodes_.size();
}

std::size_t RoutedWorld::victim() {
  return random_.below(4) == 0 ? random_.below(nodes_.size()) : newest_primary();
}

// A primary with an uncommitted write steps down by itself. One without keeps leading, so the producer pauses around the cut.
void RoutedWorld::isolate() {
  const std::size_t at = victim();
  producing_ = false;
  pass_between(20, 1200);
  set_links(at, false);
  pass_between(0, 1200);
  for (int round = 0; round < 3; ++round) {
    produce((at + 1) % nodes_.size(), false);
    pass_between(20, 200);
  }
  producing_ = true;
  pass_between(100, 1500);
  set_links(at, true);
}

void RoutedWorld::freeze() {
  const std::size_t at = victim();
  frozen_ = at;
  pass_between(200, 1500);
  frozen_ = vsr::kReplicasMax;
  // The requests that queued up meanwhile are served before the frames.
  for (const bool direct : {true, false}) {
    produce(at, direct);
    read(at, direct);
  }
}

void RoutedWorld::restart() {
  const std::size_t at = victim();
  set_links(at, false);
  nodes_[at]->kill();
  pass_between(100, 1500);
  nodes_[at]->start();
  pass_between(0, 3000);
  set_links(at, true);
}

void RoutedWorld::cut_one_link() {
  const std::size_t a = newest_primary();
  const std::size_t b = (a + 1 + random_.below(nodes_.size() - 1)) % nodes_.size();
  set_link(a, b, false);
  pass(std::chrono::seconds(2));
  const View settled = nodes_[newest_primary()]->host().group().view();
  wrote_through_.clear();
  read_through_.clear();
  pass(std::chrono::seconds(4));  // longer than a preferred primary waits before it takes its group back
  if (wrote_through_.size() < nodes_.size() || read_through_.size() < nodes_.size()) {
    violate("unavailable", fmt::format("{} nodes served writes and {} reads", wrote_through_.size(), read_through_.size()));
  }
  if (nodes_[newest_primary()]->host().group().view() != settled) violate("unstable", "leadership moved again during the cut");
  set_link(a, b, true);
}

void RoutedWorld::read_while_idle() {
  producing_ = false;
  pass(std::chrono::seconds(6));
  read_through_.clear();
  for (int check = 0; check < 50; ++check) {
    pass(std::chrono::milliseconds(20));
    if (!std::ranges::all_of(nodes_, [](const auto& node) { return node->host().group().is_paused(); })) violate("awake", "after reads");
  }
  if (read_through_.size() < nodes_.size()) violate("unavailable", "an idle replica served no read");
  producing_ = true;
}

// Sends the first request that is not acknowledged. Each request holds one record.
void RoutedWorld::produce(std::size_t at, bool direct) {
  const std::uint64_t number = counts_.acknowledged + 1;
  entry::EntryDraft draft = sample_batch(fmt::format("request {}", number));
  draft.set_request(ClientId{7, 7}, RequestNumber(number));
  auto done = [this, at, direct, number](const Result<node::Proposed>& result) {
    if (result) {
      if (result->next_offset != Offset(number)) violate("misplaced", fmt::format("request {} ends at {}", number, result->next_offset));
      counts_.acknowledged = std::max(counts_.acknowledged, number);
      if (!direct) wrote_through_.insert(at);
      return;
    }
    const bool is_late_copy = result.error().is(partition::Errc::kDuplicateNoResult) && number < counts_.acknowledged;
    if (result.error().code().starts_with("partition.") && !is_late_copy) violate("refused", result.error().to_string());
  };
  counts_.asked_deposed += nodes_[at]->host().leads() && at != newest_primary() ? 1 : 0;
  if (direct) return nodes_[at]->host().append({std::move(draft)}, done);
  nodes_[at]->access().append({std::move(draft)}, done);
}

// Reads at the end of what is acknowledged. A direct read may return nothing, but must not call that offset out of range.
void RoutedWorld::read(std::size_t at, bool direct) {
  const Offset end(counts_.acknowledged);
  auto done = [this, at, direct, end](const Result<node::ReadOutcome>& result) {
    if (!result && result.error().is(node::Errc::kOutOfRange)) violate("out of range", result.error().to_string());
    if (!result || direct) return;
    if (result->high_watermark < end) violate("stale", fmt::format("node {} ends at {}, not at {}", at, result->high_watermark, end));
    ++counts_.reads;
    read_through_.insert(at);
  };
  counts_.asked_deposed += nodes_[at]->host().leads() && at != newest_primary() ? 1 : 0;
  if (direct) return nodes_[at]->host().read({.from = end}, done);
  nodes_[at]->access().read({.from = end}, done);
}

void RoutedWorld::violate(const std::string& kind, const std::string& detail) {
  if (std::ranges::any_of(violations_, [&](const std::string& line) { return line.starts_with(kind); })) return;
  violations_.push_back(fmt::format("{} at {} ms: {}", kind, clock_.monotonic() / std::chrono::milliseconds(1), detail));
}

}  // namespace sluice::sim
