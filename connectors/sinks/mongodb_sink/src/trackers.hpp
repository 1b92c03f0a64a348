// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "client.hpp"
#include "connectors/lib/cdc/topic_tracker.hpp"

namespace sluice::mongodb_sink {

// Stores each partition's conditions and the owners of its collections in checkpoint_collection.
class Trackers {
 public:
  Trackers(const Settings& settings, const Context& context, Client& client) : settings_(settings), context_(context), client_(client) {}

  [[nodiscard]] cdc::TopicTracker load(const cdc::TrackedLog& log);
  void save(cdc::TopicTracker& tracker);
  // Throws TransientError if another table uses the collection. Unless `collection` is a template, that refuses only a truncate event.
  void claim(cdc::TopicTracker& tracker, const std::string& collection, const std::string& table, bool truncates);

 private:
  // Describes another table that uses the collection, or returns "".
  [[nodiscard]] std::string other_user(const cdc::TopicTracker& tracker, const std::string& collection, const std::string& table);

  const Settings& settings_;
  const Context& context_;
  Client& client_;
};

}  // namespace sluice::mongodb_sink
