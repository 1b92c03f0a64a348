// SPDX-License-Identifier: Apache-2.0
#include "lookups.hpp"

#include <limits>
#include <vector>

namespace sluice::mongodb_source {

void Lookups::add(const std::string& collection, std::string key, Request request) {
  Request& merged = pending_[collection][std::move(key)];
  merged = {.is_insert = merged.is_insert || request.is_insert,
            .may_delete = merged.may_delete || request.may_delete,
            .time_us = request.time_us};
}

bool Lookups::withdraw(const std::string& collection, const std::string& key) {
  const auto requests = pending_.find(collection);
  if (requests == pending_.end()) return false;
  const auto withdrawn = requests->second.extract(key);
  return !withdrawn.empty() && withdrawn.mapped().is_insert;
}

std::size_t Lookups::fetch(Database& database, const TableEvents& events, std::vector<Result>& results) {
  auto& [collection, requests] = *pending_.begin();
  const bool is_wanted = events.takes_change(collection, std::numeric_limits<std::int64_t>::max());
  std::size_t bytes = 0;
  if (is_wanted && !requests.empty()) {
    if (!cursor_) {
      std::vector<std::string> keys;
      keys.reserve(requests.size());
      for (const auto& [key, request] : requests) keys.push_back(key);
      cursor_.emplace(database.find(collection, keys));
    }
    for (const BsonValue& document : cursor_->next()) {
      auto served = requests.extract(key_of(document));
      if (!served.empty()) results.push_back({collection, std::move(served.key()), served.mapped(), std::string(document.bytes())});
      bytes += document.bytes().size();
    }
    if (!cursor_->has_ended() && !requests.empty()) return bytes;
    for (const auto& [key, request] : requests) {
      if (request.may_delete) results.push_back({collection, key, request, ""});
    }
  }
  if (cursor_ && !cursor_->has_ended()) cursor_->kill();
  cursor_.reset();
  pending_.erase(pending_.begin());
  return bytes;
}

// The reads of several collections share one search for landmarks.
void Lookups::serve_some(Database& database, TableEvents& events) {
  constexpr std::size_t kHeldBytes = 2U << 20U;
  std::vector<Result> results;
  for (std::size_t bytes = 0; !pending_.empty() && bytes < kHeldBytes;) bytes += fetch(database, events, results);
  if (!results.empty()) events.set_landmarks(database.history().cover(events.state().landmarks));
  for (auto& [collection, key, request, document] : results) {
    if (document.empty()) {
      events.remove(collection, std::move(key), request.time_us);
    } else {
      events.put(collection, request.is_insert ? 'c' : 'u', std::move(key), BsonValue(document), request.time_us);
    }
  }
}

void Lookups::clear() {
  cursor_.reset();
  pending_.clear();
}

}  // namespace sluice::mongodb_source
