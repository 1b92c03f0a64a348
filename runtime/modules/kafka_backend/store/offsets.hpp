// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "runtime/modules/kafka_backend/store/batch_queues.hpp"
#include "runtime/modules/kafka_backend/store/consumer_group.hpp"
#include "runtime/modules/kafka_backend/store/topics.hpp"

namespace sluice::store::kafka {

// Keeps a sink's offsets in its Kafka consumer group, with the epoch and accounting as commit metadata.
//
// Only a partition's owner may commit, but any worker may seek. A seek is therefore a row in the meta table, which overrides the committed
// offset until the owner has applied it.
class Offsets final : public OffsetStore {
 public:
  Offsets(InternalTopics& internal, Topics& topics);

  Result<client::GroupPosition> begin_assignment(PartitionRef ref, const BeginAssignment& request) override;
  Result<std::optional<client::GroupPosition>> position(PartitionRef ref, const std::string& sink) override;
  Result<void> seek(PartitionRef ref, const std::string& sink, Offset to) override;
  void commit_async(PartitionRef ref, const CommitOffset& request, Completion<void> done) override;

  [[nodiscard]] Result<void> forget(PartitionRef ref, const std::string& sink);
  // For a migration.
  [[nodiscard]] Result<void> import_position(PartitionRef ref, const std::string& sink, client::GroupPosition position);

  // The sink's commits go through this client for as long as the caller holds it.
  [[nodiscard]] Result<std::shared_ptr<ConsumerGroup>> join(const std::string& sink);

 private:
  struct Commit {
    PartitionRef ref{};
    CommitOffset request{};
    Completion<void> done{};
  };
  struct Found {
    SinkPosition stored{};
    bool exists = false;  // if not, only the epoch and the seek revision count
  };
  struct Update {
    Route route{};
    SinkPosition stored{};
  };
  using Updates = std::map<PartitionRef, Update>;

  [[nodiscard]] Result<std::shared_ptr<ConsumerGroup>> observer(const std::string& sink);
  [[nodiscard]] Result<std::shared_ptr<ConsumerGroup>> committer(const std::string& sink);
  [[nodiscard]] bool is_redrive(const Route& route, const std::string& sink) const;
  [[nodiscard]] Result<Found> load(const Route& route, const std::string& sink);
  [[nodiscard]] Result<void> save(const std::string& sink, const Updates& updates, bool claims);
  [[nodiscard]] Result<void> stage(const Commit& commit, Updates& updates);
  void commit_all(const std::string& sink, std::vector<Commit>& commits);

  InternalTopics& internal_;
  Topics& topics_;
  std::mutex mutex_;
  std::map<std::string, std::weak_ptr<ConsumerGroup>> members_;
  std::map<std::string, std::shared_ptr<ConsumerGroup>> observers_;  // a member cannot read offsets while it waits for a rebalance
  std::map<std::string, SinkPosition> saved_;                        // by claim key
  BatchQueues<Commit> commits_;
};

}  // namespace sluice::store::kafka
