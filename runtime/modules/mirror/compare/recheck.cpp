// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/compare/recheck.hpp"

#include <algorithm>
#include <unordered_map>
#include <utility>

namespace sluice::mirror {

namespace {

constexpr int kRounds = 12;
// A commit can reach the target shortly before it is visible at the source, so one round is no proof.
constexpr int kProofRounds = 2;
// Without row versions, a row that alternates between two values can look unchanged.
constexpr int kProofRoundsWithoutVersions = 8;
constexpr int kSampledRounds = 6;
constexpr std::chrono::milliseconds kFirstSampleWindow{100};

struct Candidate {
  Suspect suspect;
  RowState source = {};
  std::optional<RowState> target = {};
  int stable_rounds = 0;
  bool settled = false;
};

class Recheck {
 public:
  Recheck(TablePair& pair, bool has_key, std::vector<Suspect> suspects) : pair_(pair), has_key_(has_key) {
    for (Suspect& suspect : suspects) open_.push_back({.suspect = std::move(suspect)});
  }

  Result<std::vector<Finding>> run() {
    SLUICE_TRY(const auto first, read(Side::kSource));
    for (std::size_t i = 0; i < open_.size(); ++i) open_[i].source = first[i];
    for (int round = 0; round < kRounds && !open_.empty(); ++round) {
      SLUICE_CHECK(pair_.catch_up());
      SLUICE_TRY(const auto target, read(Side::kTarget));
      SLUICE_TRY(const auto source, read(Side::kSource));
      for (std::size_t i = 0; i < open_.size(); ++i) classify(open_[i], target[i], source[i]);
      if (has_key_ && round > 0 && round <= kSampledRounds) SLUICE_CHECK(sample_busy_rows(kFirstSampleWindow * (1 << (round - 1))));
      std::erase_if(open_, [](const Candidate& candidate) { return candidate.settled; });
    }
    for (Candidate& candidate : open_) report(candidate, Finding::Kind::kUndecided, 1);
    return std::move(findings_);
  }

 private:
  Result<std::vector<RowState>> read(Side side) {
    if (!has_key_) return read_by_scan(side);
    std::vector<Key> keys;
    keys.reserve(open_.size());
    for (const Candidate& candidate : open_) keys.push_back(candidate.suspect.key);
    return pair_.find(side, keys);
  }

  Result<std::vector<RowState>> read_by_scan(Side side) {
    Scan scan{.output = Scan::Output::kRows};
    std::unordered_map<std::uint64_t, std::size_t> index;
    for (const Candidate& candidate : open_) {
      index[candidate.suspect.id] = scan.ids.size();
      scan.ids.push_back(candidate.suspect.id);
    }
    std::vector<RowState> states(open_.size());
    SLUICE_CHECK(for_each_page(pair_, side, scan, [&](Page& page) -> Result<bool> {
      for (Row& row : page.rows) {
        const auto found = index.find(row.id);
        if (found == index.end()) continue;
        states[found->second].add(row.state);
        open_[found->second].suspect.key = std::move(row.key);
      }
      return true;
    }));
    return states;
  }

  // `candidate` holds the previous round's reads.
  //
  // Without a key, a row that was updated at the source is absent from both sides afterwards, and so matches. That is sound because a sink
  // applies such an update only to a row with the same old values, and holds the table otherwise.
  void classify(Candidate& candidate, const RowState& target, const RowState& source) {
    if (target.content == candidate.source.content || target.content == source.content) {
      candidate.settled = true;
      return;
    }
    // A row that came and went leaves no version at the source. An extra row must therefore also be unchanged at the target.
    const bool extra = target.content.count > source.content.count;
    const bool stable = source == candidate.source && (!extra || target == candidate.target);
    const bool versioned = (extra ? target : source).version != 0;
    candidate.stable_rounds = stable ? candidate.stable_rounds + 1 : 0;
    candidate.source = source;
    candidate.target = target;
    if (candidate.stable_rounds < (versioned ? kProofRounds : kProofRoundsWithoutVersions)) return;
    if (extra) {
      report(candidate, Finding::Kind::kExtra, target.content.count - source.content.count);
    } else if (target.content.count < source.content.count) {
      report(candidate, Finding::Kind::kMissing, source.content.count - target.content.count);
    } else {
      report(candidate, Finding::Kind::kChanged, 1);
    }
  }

  // Single reads of a row that changes all the time never match. Two series of reads that cover the same commits do.
  Result<void> sample_busy_rows(std::chrono::milliseconds window) {
    std::vector<Candidate*> busy;
    std::vector<Key> keys;
    for (Candidate& candidate : open_) {
      if (candidate.settled || candidate.stable_rounds > 0) continue;
      busy.push_back(&candidate);
      keys.push_back(candidate.suspect.key);
    }
    if (busy.empty()) return {};
    SLUICE_TRY(const Samples samples, pair_.sample(keys, window));
    for (std::size_t i = 0; i < busy.size(); ++i) {
      busy[i]->settled = std::ranges::find_first_of(samples.target[i], samples.source[i]) != samples.target[i].end();
    }
    return {};
  }

  void report(Candidate& candidate, Finding::Kind kind, std::uint64_t count) {
    candidate.settled = true;
    findings_.push_back({.kind = kind, .id = candidate.suspect.id, .key = std::move(candidate.suspect.key), .count = count});
  }

  TablePair& pair_;
  bool has_key_;
  std::vector<Candidate> open_;
  std::vector<Finding> findings_;
};

}  // namespace

Result<std::vector<Finding>> recheck(TablePair& pair, bool has_key, std::vector<Suspect> suspects) {
  if (suspects.empty()) return {};
  return Recheck(pair, has_key, std::move(suspects)).run();
}

}  // namespace sluice::mirror
