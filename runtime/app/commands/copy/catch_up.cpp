// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/catch_up.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

constexpr const char* kCopySourceKey = "source";
// A source reuses its list of tables for this long, so only a second request is certain to find a new table.
constexpr std::chrono::milliseconds kCopyCatchUpInterval{100};

void wait_for_catch_up_poll() {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable().wait_for(lock, kCopyCatchUpInterval, [] { return false; });
}

// A PostgreSQL migration can change rows without events. The source finds it by comparing the catalog.
std::uint64_t complete_position(const boost::json::value& position) {
  const std::uint64_t stored = number_or_zero(position, "stored");
  return value_field(position, "compared").is_null() ? stored : std::min(stored, number_or_zero(position, "compared"));
}

}  // namespace

bool CopyCatchUp::wait(std::chrono::steady_clock::time_point deadline) {
  if (!wait_for_source(deadline) || !read_end_offsets()) return false;
  while (!is_committed() || !is_streaming(sink_.key)) {
    if (std::chrono::steady_clock::now() >= deadline) return false;
    wait_for_catch_up_poll();
  }
  return true;
}

bool CopyCatchUp::is_committed() const {
  return end_offsets_ && std::ranges::all_of(*end_offsets_, [this](const client::PartitionInfo& partition) {
           const auto position = store_.offsets.position(partition.ref, sink_.key);
           return position && (*position ? (*position)->committed_next : Offset{}) >= partition.next_offset;
         });
}

bool CopyCatchUp::wait_for_source(std::chrono::steady_clock::time_point deadline) {
  const auto action = supervisor_.find_action(kCopySourceKey, "position");
  if (!action) return false;
  std::optional<std::uint64_t> goal;
  for (;; wait_for_catch_up_poll()) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    if (left.count() <= 0) return false;
    const bool was_streaming = is_streaming(kCopySourceKey);
    const auto response = supervisor_.act(kCopySourceKey, *action, "{}", {.timeout = left});
    if (!response || !*response) continue;
    const boost::json::value position = boost::json::parse(**response);
    // A position covers a snapshot's last rows only if it is read after the snapshot has ended.
    if (!was_streaming || !is_streaming(kCopySourceKey)) {
      goal.reset();
    } else if (!goal) {
      goal = number_or_zero(position, "current");
    } else if (complete_position(position) >= *goal) {
      return true;
    }
  }
}

Result<void> CopyCatchUp::read_end_offsets() {
  std::vector<client::PartitionInfo> partitions;
  SLUICE_TRY(const auto names, pipeline::sink_topics(store_.topics, sink_));
  for (const client::TopicName& name : names) {
    SLUICE_TRY(const auto topic, store_.topics.describe_topic(name));
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.refused) return fail(*partition.refused);
      partitions.push_back(partition);
    }
  }
  end_offsets_ = std::move(partitions);
  return {};
}

bool CopyCatchUp::is_streaming(const std::string& connector) const {
  const auto status = supervisor_.status(connector);
  return status && std::ranges::all_of(status->tables, &plugin::TableStatus::is_streaming);
}

}  // namespace sluice::app
