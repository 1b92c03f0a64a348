// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <mutex>

#include "core/base/ids.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/pipeline/status.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// Remembers the log timestamps of records for a second. Reading one decompresses its whole batch, and a one-off job asks for its status up
// to a hundred times a second. Thread-safe.
class RecordTimes {
 public:
  // The timestamp of the first record at or after `from`.
  [[nodiscard]] std::optional<TimestampUs> find(const store::Store& store, const client::PartitionInfo& partition, Offset from,
                                                TimestampUs now);

 private:
  std::mutex mutex_;
  std::int64_t second_ = 0;
  std::map<std::pair<client::PartitionRef, Offset>, TimestampUs> times_;
};

// Completes the status of a sink with what waits for it in the log. Its workers see only what they read, and that is nothing more while a
// call hangs, while they are paused or while the back end does not answer. So the end of each partition comes from the log, and so does the
// position in partitions that no worker has got yet. What the log does not answer stays as it is. Blocks for short calls of the core.
void show_lag(const store::Store& store, const config::ConnectorConfig& config, TimestampUs now, ConnectorStatus& status,
              RecordTimes* times = nullptr);

// Whether the topic is compacted although partitions were added to it. Sluice's log refuses the second change; Kafka accepts it from a
// concurrent request or from its own tools.
[[nodiscard]] bool has_moved_keys(const client::TopicInfo& topic);

}  // namespace sluice::pipeline
