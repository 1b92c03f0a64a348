// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "core/client/types.hpp"
#include "runtime/modules/kafka_backend/store/rdkafka/client.hpp"

namespace sluice::app {

using store::kafka::TopicPartition;

struct OldTopic {
  std::size_t partitions = 0;
  std::string error{};  // why it cannot be read now; empty if it can
};

struct OldConfigs {
  store::kafka::Properties own{};
  store::kafka::Properties inherited{};  // from the brokers

  // The effective value, or an empty string.
  [[nodiscard]] std::string value(const std::string& name) const;
  [[nodiscard]] std::int64_t number(const std::string& name) const;  // -1 if there is none
  [[nodiscard]] bool is_compacted() const { return value("cleanup.policy").contains("compact"); }
  friend bool operator==(const OldConfigs&, const OldConfigs&) = default;
};

struct OldBounds {
  std::int64_t start = 0;
  std::int64_t stable_end = 0;  // the first offset of an open transaction, or `end`
  std::int64_t end = 0;
};

struct OldCommit {
  std::int64_t offset = 0;
  std::string metadata{};
  friend bool operator==(const OldCommit&, const OldCommit&) = default;
};
using OldCommits = std::map<TopicPartition, OldCommit>;

struct OldRecord {
  std::int64_t offset = 0;
  std::int64_t millis = 0;  // -1 if it has no timestamp
  RecordView view{};        // without an id and a timestamp
};

// Receives the committed records of one partition, in order.
class OldPartitionVisitor {
 public:
  virtual ~OldPartitionVisitor() = default;
  // Returns false to end the read without a further call.
  virtual bool on_record(const OldRecord& record) = 0;
  // Every committed record below `offset` has been passed.
  virtual void on_end(std::int64_t offset) = 0;
  // Ends the read. An error of the kind kRetry may be gone at the next one.
  virtual void on_error(const Error& error) = 0;
};

struct OldRange {
  TopicPartition partition;
  std::int64_t from;
  std::int64_t to;  // the read also ends at the partition's stable end
  OldPartitionVisitor* visitor;
};

// The Kafka cluster that an import reads. It never writes there: its clients join no group and create no topic. The calls block.
class OldCluster {
 public:
  // `settings_file` may be empty.
  [[nodiscard]] static Result<OldCluster> connect(const std::string& brokers, const std::filesystem::path& settings_file);

  // Empty if the brokers have none. Call it after topics().
  [[nodiscard]] std::string id() const;
  // Without Kafka's internal topics.
  [[nodiscard]] Result<std::map<std::string, OldTopic>> topics() const;
  [[nodiscard]] Result<std::map<std::string, Result<OldConfigs>>> configs(std::span<const std::string> topics) const;
  [[nodiscard]] Result<std::vector<OldBounds>> bounds(std::span<const TopicPartition> partitions) const;
  // Maps each consumer group to whether it has members.
  [[nodiscard]] Result<std::map<std::string, bool>> groups() const;
  // The groups that groups() leaves out because of their protocol type, such as `streams`. This is slower.
  [[nodiscard]] Result<std::set<std::string>> other_groups() const;
  [[nodiscard]] Result<OldCommits> commits(const std::string& group) const;
  // Reads the ranges side by side, in bounded memory. `tick` runs between records, and its error ends the read.
  [[nodiscard]] Result<void> read(std::span<const OldRange> ranges, const std::function<Result<void>()>& tick) const;

 private:
  OldCluster(std::shared_ptr<store::kafka::Connection> connection, store::kafka::Client committed, store::kafka::Client uncommitted)
      : connection_(std::move(connection)), committed_(std::move(committed)), uncommitted_(std::move(uncommitted)) {}

  std::shared_ptr<store::kafka::Connection> connection_;
  store::kafka::Client committed_;
  store::kafka::Client uncommitted_;                          // only finds the ends of partitions
  mutable std::optional<store::kafka::Client> group_reader_;  // see commits()
};

// Turns an error of the Kafka client into import.old_cluster, or into import.incomplete if access is denied.
[[nodiscard]] Error old_cluster_error(const Error& error);

}  // namespace sluice::app
