// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "runtime/base/repeat_filter.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// Whether the error means that the dead-letter partition is offline. That fails each dead letter, and stops nothing else.
[[nodiscard]] bool is_out_of_use(const Error& error);

// Where all instances of a connector write their dead letters, in one tenure of the dead letter partition: whoever wrote there before is
// refused from then on. docs/internals/partition-format.md, "Dead letters". Thread-safe; outlived by the client.
class DeadLetterWriter : public std::enable_shared_from_this<DeadLetterWriter> {
 public:
  DeadLetterWriter(const store::Store* store, const config::ConnectorConfig& connector, Epoch placement)
      : store_(store), owner_{connector.key, placement, connector.type == config::ConnectorType::kSink} {}

  // Every instance calls it when it starts. The first one begins the tenure, or leaves that to the first letter if the partition is out of
  // use.
  [[nodiscard]] Result<void> begin(client::PartitionRef partition);
  // Answered as by Client::append. kFenced: the connector runs elsewhere by now, and nothing that this one does counts any more.
  void append(client::AppendBatch letters, client::Completion<client::AppendResult> done);
  // Logs why a record became a dead letter, at most once a minute for each code.
  void log_cause(const std::string& code, const std::string& text, std::chrono::nanoseconds now);

 private:
  struct Letters {
    client::AppendBatch batch;
    client::Completion<client::AppendResult> done;
  };

  void hold(const client::BegunSource& begun);
  void on_begun(client::PartitionRef partition, const Result<client::BegunSource>& begun);

  const store::Store* const store_;
  const store::BeginSource owner_;
  std::mutex begin_mutex_;  // held while a tenure begins; taken before:
  std::mutex mutex_;
  client::PartitionRef partition_{};
  Epoch epoch_{};                 // 0: no tenure has begun
  std::uint64_t sequence_ = 0;    // of the newest batch
  std::vector<Letters> waiting_;  // for the tenure that is beginning
  logging::RepeatFilter logged_codes_{std::chrono::minutes(1)};
};

}  // namespace sluice::pipeline
