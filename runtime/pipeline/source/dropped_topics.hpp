// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/pipeline/worker.hpp"

namespace sluice::pipeline {

// Deletes the topic of a table that a job's change source no longer captures, once every sink has committed its last record. Worker thread.
class DroppedTopics {
 public:
  // Whether this connector's topics are deleted at all. A connector file's topics belong to the operator.
  [[nodiscard]] static bool applies_to(const WorkerContext& context);

  // `context` outlives this object.
  explicit DroppedTopics(const WorkerContext& context);

  // Call it when a `gone` marker is written to a routed topic.
  void note(const client::TopicName& topic) { candidates_[topic].reset(); }
  [[nodiscard]] bool is_due(Instant now) const { return now >= next_check_ && (!has_searched_ || !candidates_.empty()); }
  // Returns the topics that it has deleted. No batch may be in flight, and the stored state must cover every record in the log.
  [[nodiscard]] std::vector<client::TopicInfo> remove_delivered(const plugin::Instance& source, Instant now);

 private:
  // Finds the topics whose marker an earlier session wrote.
  void search(const std::vector<plugin::TableStatus>& tables);
  [[nodiscard]] Result<bool> ends_with_gone_marker(const client::TopicInfo& topic) const;
  [[nodiscard]] bool may_delete(const client::TopicInfo& topic, const std::vector<KnownSink>& sinks) const;
  // Also true if the groups cannot be read now.
  [[nodiscard]] bool has_consumer_group(const client::TopicName& topic, Instant now);

  const WorkerContext& context_;
  std::map<client::TopicName, std::optional<Offset>> candidates_;  // with the offset after the marker, once that has been read
  Instant next_check_;
  Instant search_ends_at_;
  std::set<std::string> topics_of_groups_;
  Instant groups_read_at_{0};
  bool knows_groups_ = false;
  bool has_searched_ = false;
};

}  // namespace sluice::pipeline
