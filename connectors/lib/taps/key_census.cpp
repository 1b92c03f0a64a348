// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/key_census.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <sluice/json_writer.hpp>
#include <sluice/values/bytes.hpp>

namespace sluice::taps {
namespace {

constexpr std::size_t kUnfoldedHashesMax = 1U << 18U;
constexpr std::size_t kRankedBytesMax = 64;

// Orders keys by length first, as numbers need.
std::string rank_of_key(std::string_view key) {
  std::string rank = fmt::format("{:08x}", key.size());
  values::append_hex(key.substr(0, kRankedBytesMax), rank);
  return rank;
}

}  // namespace

void KeyCensus::restore(JsonValue stored) {
  for (const JsonValue entry : stored) {
    Tally& tally = previous_[std::string(entry.key())];
    tally.key_names = entry["key"].text();
    tally.highest = entry["highest"].text();
    std::size_t i = 0;
    for (const JsonValue number : entry["buckets"]) {
      if (i == 2 * tally.buckets.size()) throw_foreign_state();
      Bucket& bucket = tally.buckets.at(i / 2);
      (i++ % 2 == 0 ? bucket.count : bucket.sum) = static_cast<std::uint32_t>(number.as_int64().value_or(0));
    }
  }
}

void KeyCensus::write_state(JsonWriter& json) const {
  json.begin_object();
  for (const auto& [stream, tally] : previous_) {
    json.key(stream).begin_object().key("key").string(tally.key_names).key("highest").string(tally.highest).key("buckets").begin_array();
    for (const Bucket& bucket : tally.buckets) json.number(bucket.count).number(bucket.sum);
    json.end_array().end_object();
  }
  json.end_object();
}

void KeyCensus::Count::fold() {
  std::ranges::sort(hashes);
  hashes.erase(std::ranges::unique(hashes).begin(), hashes.end());
  for (const std::uint64_t hash : hashes) {
    for (Buckets* const buckets : {&all.buckets, &old}) {
      if (buckets == &old && (hash & 1U) == 0) continue;
      Bucket& bucket = buckets->at((hash >> 1U) % buckets->size());
      ++bucket.count;
      bucket.sum += static_cast<std::uint32_t>(hash >> 32U);
    }
  }
  hashes.clear();
}

void KeyCensus::add(const Feed& feed, const std::optional<std::string>& key) {
  Count& count = counting_[feed.id];
  if (!key && !feed.key.empty()) return;
  if (!key) {  // only the number of the rows can be compared
    ++count.all.buckets.front().count;
    ++count.old.front().count;
    return;
  }
  const auto previous = previous_.find(feed.id);
  std::string rank = rank_of_key(*key);
  const bool is_old = previous != previous_.end() && rank <= previous->second.highest;
  count.hashes.push_back((text_hash(*key) & ~std::uint64_t{1}) | (is_old ? 1U : 0U));
  if (rank > count.all.highest) count.all.highest = std::move(rank);
  if (count.hashes.size() >= kUnfoldedHashesMax) count.fold();
}

bool KeyCensus::finish(const Feed& feed) {
  Count count = std::move(counting_[feed.id]);
  counting_.erase(feed.id);
  count.fold();
  count.all.key_names = fmt::format("{}", feed.key);
  Tally& previous = previous_[feed.id];
  const auto may_have_all = [](const Bucket& now, const Bucket& before) {
    return now.count > before.count || (now.count == before.count && now.sum == before.sum);
  };
  const bool vanished = previous.key_names == count.all.key_names && !std::ranges::equal(count.old, previous.buckets, may_have_all);
  previous = std::move(count.all);
  return vanished;
}

}  // namespace sluice::taps
