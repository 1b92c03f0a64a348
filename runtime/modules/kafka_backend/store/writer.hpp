// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "runtime/modules/kafka_backend/store/write_queues.hpp"

namespace sluice::store::kafka {

// Appends records and keeps source states. A connector's splits share one transactional id.
//
// A sink may run on many workers at once, so its dead letters and position markers are written without a transaction.
class Writer final : public RecordWriter, public SourceStateStore {
 public:
  Writer(InternalTopics& internal, Topics& topics) : internal_(internal), topics_(topics), queues_(internal) {}

  void append_async(PartitionRef ref, client::AppendBatch batch, Completion<client::AppendResult> done) override;
  void send(PartitionRef ref, std::span<const RecordView> records, Completion<client::AppendResult> done) override;
  [[nodiscard]] bool has_transactions() const override { return true; }
  void append_transaction(std::vector<PartitionBatch> batches, Completion<client::AppendResult> done) override;

  void begin_source_async(PartitionRef ref, const BeginSource& request, Completion<client::BegunSource> done) override;
  Result<std::optional<client::SourceState>> source_state(PartitionRef ref, const std::string& source) override;
  Result<std::vector<client::SourceSummary>> sources(PartitionRef ref, const std::string& connector) override;
  Result<client::SourceLoad> source_load(PartitionRef ref) override;
  void forget_split_async(PartitionRef ref, const client::ForgetSplit& request, Completion<void> done) override;

  [[nodiscard]] Result<void> forget_connector(PartitionRef ref, const std::string& connector);
  // For a migration.
  [[nodiscard]] Result<void> import_source(PartitionRef ref, const std::string& source, partition::SourcePosition position);

 private:
  // Returns the source that `write` belongs to, or an empty name.
  [[nodiscard]] Result<std::string> prepare(std::vector<PartitionBatch> batches, Write& write);
  [[nodiscard]] bool is_dead_letter_writer(const Route& route, const std::string& source) const;
  void push(const std::string& source, Write write);
  [[nodiscard]] Result<void> apply(const std::string& source, const std::function<Result<void>(Ledger&)>& change);

  InternalTopics& internal_;
  Topics& topics_;
  WriteQueues queues_;
};

}  // namespace sluice::store::kafka
