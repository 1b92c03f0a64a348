// SPDX-License-Identifier: Apache-2.0
// The log keeps a bounded number of sources in a partition, so those that have ended make room for new ones.
#include "runtime/pipeline/source/ended_splits.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "runtime/pipeline/source/source_worker.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::size_t kForgottenAtOnce = 32;  // as of those that are begun

Result<std::vector<KnownSplit>> known_splits(const store::Store& store, std::span<const client::PartitionRef> partitions,
                                             const std::string& connector) {
  std::map<std::string, KnownSplit> known;
  for (const client::PartitionRef partition : partitions) {
    SLUICE_TRY(const auto sources, store.states.sources(partition, connector));
    for (const client::SourceSummary& source : sources) {
      if (source.name == connector) continue;
      const std::string name(partition::split_of(source.name));
      known.try_emplace(name, KnownSplit{.name = name}).first->second.places.push_back({partition, source.epoch, source.sequence});
    }
  }
  std::vector<KnownSplit> out;
  out.reserve(known.size());
  for (auto& [name, split] : known) {
    std::ranges::sort(split.places, {}, &KnownSplit::Place::sequence);
    out.push_back(std::move(split));
  }
  return out;
}

}  // namespace

std::vector<KnownSplit> choose_forgotten(std::vector<KnownSplit> ended) {
  const auto has_state = [](const KnownSplit& split) { return split.newest().sequence > 0; };
  auto left = (std::ranges::count_if(ended, has_state) + 1) / 2;
  std::erase_if(ended, [&](const KnownSplit& split) { return has_state(split) && left-- <= 0; });
  return ended;
}

void SourceWorker::make_room() {
  const bool is_refused = context_.roster->take_no_room();
  const auto is_short = [&](client::PartitionRef partition) {
    const auto load = context_.store->states.source_load(partition);
    return load && (load->sources > kSourcesHigh || load->state_bytes > kSourceStatesBytesHigh);
  };
  if (!is_refused && std::ranges::none_of(partitions_, is_short)) return;
  // Epochs first: whoever begins one of them from now on keeps it.
  const auto known = known_splits(*context_.store, partitions_, config().key);
  if (!known) return log_.warn("cannot determine which splits have ended: {}", known.error().to_string());
  // What is away for a moment, as a folder whose disk is not mounted, comes back and is to go on where it was. Only if something else has
  // no room at all it may go sooner, but never with the first list that misses it.
  std::vector<KnownSplit> ended = context_.roster->ended(*known, listed_at_ - context_.forget_splits_after);
  if (ended.empty() && is_refused) ended = context_.roster->ended(*known, listed_at_ - context_.list_splits_every);
  const std::vector<KnownSplit> chosen = choose_forgotten(std::move(ended));
  std::size_t forgotten = 0;
  for (std::size_t i = 0; i < chosen.size() && !stopping(); i += kForgottenAtOnce) {
    forgotten += forget(std::span(chosen).subspan(i, std::min(kForgottenAtOnce, chosen.size() - i)));
  }
  if (forgotten > 0) log_.info("deleted the states of {} ended splits to stay within the partition's limit", forgotten);
}

std::size_t SourceWorker::forget(std::span<const KnownSplit> splits) {
  std::vector<bool> kept(splits.size());
  // The newest state last, with the counts: whatever comes between, nothing is counted twice or not at all.
  for (const bool newest : {false, true}) {
    std::vector<std::pair<std::size_t, const KnownSplit::Place*>> asked;
    for (std::size_t i = 0; i < splits.size(); ++i) {
      for (const KnownSplit::Place& place : splits[i].places) {
        if (!kept[i] && (&place == &splits[i].newest()) == newest) asked.emplace_back(i, &place);
      }
    }
    const auto answers = ask_all<void>(asked.size(), [&](std::size_t i, client::Completion<void> done) {
      const auto& [split, place] = asked[i];
      context_.store->states.forget_split_async(place->partition, {source_name(splits[split].name), place->epoch, newest}, std::move(done));
    });
    for (std::size_t i = 0; i < asked.size(); ++i) {
      if (answers[i] && *answers[i]) continue;
      kept[asked[i].first] = true;
      if (answers[i] && !answers[i]->error().is(client::Errc::kFenced))
        log_.warn("cannot delete the state of the ended split {}: {}", splits[asked[i].first].name, answers[i]->error().to_string());
    }
  }
  for (std::size_t i = 0; i < splits.size(); ++i) {
    if (!kept[i]) context_.roster->forget(splits[i].name);
  }
  return static_cast<std::size_t>(std::ranges::count(kept, false));
}

}  // namespace sluice::pipeline
