// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "connectors/lib/cdc/topic_tracker.hpp"
#include "server.hpp"

namespace sluice::clickhouse_sink {

// The table that stores a tracker per partition. One thread at a time.
class Checkpoints {
 public:
  Checkpoints(const Settings& settings, const Context& context, Server& server) : settings_(settings), context_(context), server_(server) {}

  void create_if_missing();
  [[nodiscard]] cdc::TopicTracker load(const cdc::TrackedLog& log);
  void save(cdc::TopicTracker& tracker);
  // Records that the source table owns `target`. Throws TransientError if another table of this connector does.
  void claim(cdc::TopicTracker& tracker, const std::string& target, const std::string& table);

 private:
  const Settings& settings_;
  const Context& context_;
  Server& server_;
};

}  // namespace sluice::clickhouse_sink
