// SPDX-License-Identifier: Apache-2.0
// Passes the records of a topic to a source that declares the instance action `topic_signals`.
//
// Without arguments, the action returns {"topic": KAFKA_NAME, "cursor": TEXT}. An empty name ends the exchange. Later calls have the
// arguments {"cursor": TEXT, "records": [{"key": TEXT, "value": TEXT}]}. The source stores the cursor in the same state as the records'
// effects, so each record takes effect once.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "runtime/pipeline/inbox.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

inline constexpr std::string_view kTopicSignalsAction = "topic_signals";

// Reads partition 0 of the topic, which need not exist yet. Worker thread.
class TopicSignals {
 public:
  // `response` is the action's. Returns nothing if it names no valid topic.
  [[nodiscard]] static std::optional<TopicSignals> requested_by(std::string_view response);

  // Starts a read if one is due. Its result arrives through `inbox`.
  void read(const store::Store& store, const std::shared_ptr<Inbox>& inbox, Instant now);
  [[nodiscard]] bool has_result() const { return reply_ && reply_->has_value(); }
  // Returns the action's arguments if the read has found records. They are read again unless passed() follows.
  [[nodiscard]] std::optional<std::string> take_arguments();
  void passed();

 private:
  using Reply = std::optional<Result<client::UndecodedRead>>;

  [[nodiscard]] bool find_partition(const store::Store& store);

  client::TopicName topic_;
  std::string identity_;  // of the topic that `next_` belongs to; it changes when the topic is created again
  Offset next_;
  Offset taken_end_;
  std::optional<client::PartitionRef> partition_;
  std::shared_ptr<Reply> reply_;  // null between reads
  Instant due_{0};
};

}  // namespace sluice::pipeline
