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

void Lookups::serve_some(Database& database, TableEvents& events) {
  auto& [collection, requests] = *pending_.begin();
  const bool is_wanted = events.takes_change(collection, std::numeric_limits<std::int64_t>::max());
  if (is_wanted && !requests.empty()) {
    if (!cursor_) {
      std::vector<std::string> keys;
      keys.reserve(requests.size());
      for (const auto& [key, request] : requests) keys.push_back(key);
      cursor_.emplace(database.find(collection, keys));
    }
    for (const BsonValue& document : cursor_->next()) {
      auto served = requests.extract(key_of(document));
      if (!served.empty())
        events.put(collection, served.mapped().is_insert ? 'c' : 'u', std::move(served.key()), document, served.mapped().time_us);
    }
    if (!cursor_->has_ended() && !requests.empty()) return;
    for (const auto& [key, request] : requests) {
      if (request.may_delete) events.remove(collection, key, request.time_us);
    }
  }
  if (cursor_ && !cursor_->has_ended()) cursor_->kill();
  cursor_.reset();
  pending_.erase(pending_.begin());
}

void Lookups::clear() {
  cursor_.reset();
  pending_.clear();
}

}  // namespace sluice::mongodb_source
