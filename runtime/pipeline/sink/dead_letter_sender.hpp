// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include "runtime/pipeline/sink/partition_reader.hpp"

namespace sluice::pipeline {

// Appends the records that one partition's lane has given up on to the dead-letter topic, one batch at a time. Their offsets become
// committable only when the append is acknowledged. Worker thread only.
class DeadLetterSender {
 public:
  DeadLetterSender(SinkSession& session, const plugin::Assignment& assignment, Lane& lane, const RedriveOrigins& origins,
                   std::string plugin_version)
      : session_(session),
        assignment_(assignment),
        lane_(lane),
        origins_(origins),
        plugin_version_(std::move(plugin_version)),
        retry_(session.context().retries.connector) {}

  void send(Instant now);
  [[nodiscard]] bool sending() const { return sending_; }
  [[nodiscard]] const RetrySchedule& retry() const { return retry_; }

 private:
  [[nodiscard]] DeadLetterReason reason_for(const DoomedRecord& failed) const;
  // Appends the failed records that `uncopied_` counts to `failure.dead_letter.kafka_topic`.
  void send_copies();
  [[nodiscard]] Result<client::PartitionRef> copy_partition() const;
  void on_reply(std::size_t count, const Result<client::AppendResult>& result);

  SinkSession& session_;
  const plugin::Assignment& assignment_;
  Lane& lane_;
  const RedriveOrigins& origins_;
  std::string plugin_version_;
  RetrySchedule retry_;
  bool sending_ = false;
  std::size_t uncopied_ = 0;  // the leading failed records that are dead letters already, and wait for their copies
};

}  // namespace sluice::pipeline
