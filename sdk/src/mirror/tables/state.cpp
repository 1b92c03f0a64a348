// SPDX-License-Identifier: Apache-2.0
#include "state.hpp"

#include <algorithm>
#include <bit>

#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

namespace sluice::mirror {
namespace {

constexpr std::size_t kBucketBytes = 16U << 10U;  // on average, at most
constexpr std::size_t kHeadBytesMax = 16U << 10U;

std::size_t bucket_of(const std::string& key, std::size_t buckets) {
  return cdc::Fingerprint().add(key).value() % buckets;
}

void append_entry(std::string& members, const std::string& key, const std::string* value) {
  if (!members.empty()) members += ',';
  append_json_string(key, members);
  members += ':';
  if (value == nullptr) {
    members += "null";
  } else {
    append_json_string(*value, members);
  }
}

}  // namespace

JsonValue parse_stored(JsonDocument& document, const std::string& key, std::string_view text) {
  try {
    return document.parse(text);
  } catch (const RecordError& error) {
    throw FatalError("mirror.state", fmt::format("the mirror's state {} in the target is corrupt: {}", key, error.what()),
                     {.hint = "Delete the mirror's state, restart the connector and request a snapshot of every table."});
  }
}

void State::open(std::string prefix) {
  if (prefix == prefix_) return;
  prefix_ = std::move(prefix);
  forget();
}

void State::forget() {
  head_.reset();
  pending_.clear();
  is_saved_ = true;
}

bool State::refresh() {
  if (!is_saved_) return false;
  const std::string head = target_.read_state(prefix_ + "head").value_or("{}");
  if (head == head_) return false;
  load(head);
  return true;
}

void State::load(const std::string& head) {
  JsonDocument document;
  const JsonValue root = parse_stored(document, prefix_ + "head", head);
  const std::uint64_t spills = stored_count(root["spills"]);
  const std::size_t buckets = stored_count(root["buckets"]);
  if (!std::exchange(head_, std::nullopt) || spills != spills_ || spills == 0) {
    entries_.clear();
    JsonDocument bucket;
    for (std::size_t i = 0; i < buckets; ++i) {
      const std::string key = bucket_key(i, buckets);
      for (const JsonValue entry : parse_stored(bucket, key, target_.read_state(key).value_or(""))) {
        entries_.emplace(entry.key(), entry.text());
      }
    }
  }
  recent_.clear();
  for (const JsonValue entry : root["entries"]) {
    const std::string& key = *recent_.emplace(entry.key()).first;
    if (entry.is_null()) {
      entries_.erase(key);
    } else {
      entries_[key] = entry.text();
    }
  }
  spills_ = spills;
  buckets_ = buckets;
  head_ = head;
}

std::optional<std::string> State::get(const std::string& key) const {
  if (const auto changed = pending_.find(key); changed != pending_.end()) return changed->second;
  const auto found = entries_.find(key);
  return found == entries_.end() ? std::nullopt : std::optional(found->second);
}

State::Entries State::list(const std::string& key_prefix, std::string_view text) const {
  Entries found;
  for (auto at = entries_.lower_bound(key_prefix); at != entries_.end() && at->first.starts_with(key_prefix); ++at) {
    if (at->second.find(text) != std::string::npos) found.insert(*at);
  }
  for (auto at = pending_.lower_bound(key_prefix); at != pending_.end() && at->first.starts_with(key_prefix); ++at) {
    if (const std::optional<std::string>& value = at->second; value && value->find(text) != std::string::npos) {
      found[at->first] = *value;
    } else {
      found.erase(at->first);
    }
  }
  return found;
}

bool State::has_any(const std::string& key_prefix) const {
  const auto has = [&](const auto& entries) {
    const auto first = entries.lower_bound(key_prefix);
    return first != entries.end() && first->first.starts_with(key_prefix);
  };
  return has(entries_) || has(pending_);
}

void State::set_committed(const std::string& key, const std::optional<std::string>& value) {
  pending_.erase(key);
  if (get(key) == value) return;
  if (value) {
    entries_[key] = *value;
  } else {
    entries_.erase(key);
  }
  recent_.insert(key);
  is_saved_ = false;
  ++changes_;
}

void State::commit() {
  for (const auto& [key, value] : std::exchange(pending_, {})) set_committed(key, value);
}

void State::save() {
  if (is_saved_) return;
  write_head();
  if (head_ && head_->size() > kHeadBytesMax) spill();
  is_saved_ = true;
}

void State::write_head() {
  std::string members;
  for (const std::string& key : recent_) {
    const auto found = entries_.find(key);
    append_entry(members, key, found == entries_.end() ? nullptr : &found->second);
  }
  std::string head = fmt::format(R"({{"spills":{},"buckets":{},"entries":{{{}}}}})", spills_, buckets_, members);
  target_.write_state(prefix_ + "head", head);
  head_ = std::move(head);
}

std::string State::bucket_key(std::size_t index, std::size_t buckets) const {
  return fmt::format("{}bucket:{}/{}", prefix_, index, buckets);
}

// The stored head has the same values, so a crash between two buckets changes nothing. A larger number of buckets has other keys.
void State::spill() {
  std::size_t bytes = 0;
  // More buckets cannot divide one large entry, and their number never shrinks.
  for (const auto& [key, value] : entries_) bytes += std::min(key.size() + value.size(), kBucketBytes);
  const std::size_t count = std::max(buckets_, std::bit_ceil((bytes / kBucketBytes) + 1));
  std::map<std::size_t, std::string> changed;
  for (const std::string& key : recent_) changed[bucket_of(key, count)];
  for (std::size_t i = 0; count != buckets_ && i < count; ++i) changed[i];
  for (const auto& [key, value] : entries_) {
    if (const auto bucket = changed.find(bucket_of(key, count)); bucket != changed.end()) append_entry(bucket->second, key, &value);
  }
  for (const auto& [index, members] : changed) target_.write_state(bucket_key(index, count), '{' + members + '}');
  const std::size_t earlier = std::exchange(buckets_, count);
  ++spills_;
  recent_.clear();
  write_head();
  for (std::size_t i = 0; earlier != count && i < earlier; ++i) target_.write_state(bucket_key(i, earlier), std::nullopt);
}

}  // namespace sluice::mirror
