// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/joined/joined_store.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

namespace sluice::store {
namespace {

// A reference has the log's number above these bits.
constexpr unsigned kGroupBitsInLog = 32;

PartitionRef within_log(PartitionRef partition) {
  return {GroupId(partition.group.value() & ((std::uint64_t{1} << kGroupBitsInLog) - 1))};
}

Result<client::TopicInfo> with_log_number(const JoinedLog& log, Result<client::TopicInfo> topic) {
  if (!topic) return topic;
  for (client::PartitionInfo& partition : topic->partitions)
    partition.ref.group = GroupId(partition.ref.group.value() | (log.number() << kGroupBitsInLog));
  return topic;
}

class JoinedStore final : public TopicAdmin,
                          public RecordWriter,
                          public RecordReader,
                          public OffsetStore,
                          public SourceStateStore,
                          public ConnectorAdmin,
                          public StorageMonitor,
                          public DefinitionStore {
 public:
  using Log = LogTable::Log;

  JoinedStore(LogTable& table, std::optional<std::uint64_t> only) : table_(table), only_(only) {}

  [[nodiscard]] const Store& roles() const { return roles_; }

  Result<client::TopicInfo> create_topic(const client::TopicName& name, const client::TopicOptions& options) override {
    SLUICE_TRY(const Log log, of_topic(name));
    LogNames names;
    names.add_topic(name);
    SLUICE_CHECK(table_.claim(log->number(), names));
    auto created = log->store().topics.create_topic(name, options);
    log->forget_topics();
    return with_log_number(*log, std::move(created));
  }
  Result<void> delete_topic(const client::TopicName& name) override {
    SLUICE_TRY(const Log log, of_topic(name));
    auto deleted = log->store().topics.delete_topic(name);
    log->forget_topics();
    return deleted;
  }
  Result<client::TopicInfo> set_retention(const client::TopicName& name, const client::RetentionOptions& retention) override {
    SLUICE_TRY(const Log log, of_topic(name));
    return with_log_number(*log, log->store().topics.set_retention(name, retention));
  }
  Result<client::TopicInfo> add_partitions(const client::TopicName& name, std::uint32_t total) override {
    SLUICE_TRY(const Log log, of_topic(name));
    return with_log_number(*log, log->store().topics.add_partitions(name, total));
  }
  Result<client::TopicInfo> configure_topic(const client::TopicName& name, const client::TopicOptions& options,
                                            const client::TopicOptions& base) override {
    SLUICE_TRY(const Log log, of_topic(name));
    return with_log_number(*log, log->store().topics.configure_topic(name, options, base));
  }
  Result<client::TopicInfo> purge_topic(const client::TopicName& name) override {
    SLUICE_TRY(const Log log, of_topic(name));
    return with_log_number(*log, log->store().topics.purge_topic(name));
  }
  Result<std::uint64_t> free_delivered(PartitionRef partition, Offset limit) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().topics.free_delivered(within_log(partition), limit);
  }
  Result<client::TopicInfo> describe_topic(const client::TopicName& name) override {
    SLUICE_TRY(const Log log, of_topic(name));
    return with_log_number(*log, log->store().topics.describe_topic(name));
  }
  Result<std::vector<client::TopicInfo>> list_topics() override {
    std::vector<client::TopicInfo> all;
    for (const Log& log : logs()) {
      SLUICE_TRY(auto topics, log->store().topics.list_topics());
      for (client::TopicInfo& topic : topics) all.push_back(*with_log_number(*log, std::move(topic)));
    }
    std::ranges::sort(all, {}, &client::TopicInfo::name);
    return all;
  }
  Result<JoinedLog::Topics> topic_incarnations() override {
    return united<JoinedLog::Topics>([](JoinedLog& log) { return log.topics(); });
  }
  std::optional<client::KeyLayout> key_layout(PartitionRef partition) override {
    const auto log = of_partition(partition);
    return log ? (*log)->store().topics.key_layout(within_log(partition)) : std::nullopt;
  }
  [[nodiscard]] bool has_retention_holds() const override { return true; }

  void append_async(PartitionRef partition, client::AppendBatch batch, Completion<client::AppendResult> done) override {
    const auto log = of_partition(partition);
    if (!log) return done(fail(log.error()));
    (*log)->store().writer.append_async(within_log(partition), std::move(batch), std::move(done));
  }
  void send(PartitionRef partition, std::span<const RecordView> records, Completion<client::AppendResult> done) override {
    const auto log = of_partition(partition);
    if (!log) return done(fail(log.error()));
    (*log)->store().writer.send(within_log(partition), records, std::move(done));
  }
  void compress_ahead(PartitionRef partition, client::AppendBatch& batch) override {
    if (const auto log = of_partition(partition)) (*log)->store().writer.compress_ahead(within_log(partition), batch);
  }
  // The store of all logs accepts neither, because a log with an older feature level may join it later.
  [[nodiscard]] bool accepts_state_patches() const override {
    return only_ && std::ranges::all_of(logs(), [](const Log& log) { return log->store().writer.accepts_state_patches(); });
  }
  [[nodiscard]] bool accepts_row_blocks() const override {
    return only_ && std::ranges::all_of(logs(), [](const Log& log) { return log->store().writer.accepts_row_blocks(); });
  }

  void read_async(PartitionRef partition, const client::ReadRequest& request, Completion<client::UndecodedRead> done) override {
    const auto log = of_partition(partition);
    if (!log) return done(fail(log.error()));
    (*log)->store().reader.read_async(within_log(partition), request, std::move(done));
  }
  Result<Offset> offset_for_time(PartitionRef partition, TimestampUs at) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().reader.offset_for_time(within_log(partition), at);
  }

  Result<client::GroupPosition> begin_assignment(PartitionRef partition, const BeginAssignment& request) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().offsets.begin_assignment(within_log(partition), request);
  }
  Result<std::optional<client::GroupPosition>> position(PartitionRef partition, const std::string& group) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().offsets.position(within_log(partition), group);
  }
  Result<void> seek(PartitionRef partition, const std::string& group, Offset to) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().offsets.seek(within_log(partition), group, to);
  }
  void commit_async(PartitionRef partition, const CommitOffset& request, Completion<void> done) override {
    const auto log = of_partition(partition);
    if (!log) return done(fail(log.error()));
    (*log)->store().offsets.commit_async(within_log(partition), request, std::move(done));
  }

  void begin_source_async(PartitionRef partition, const BeginSource& request, Completion<client::BegunSource> done) override {
    const auto log = of_partition(partition);
    if (!log) return done(fail(log.error()));
    (*log)->store().states.begin_source_async(within_log(partition), request, std::move(done));
  }
  Result<std::optional<client::SourceState>> source_state(PartitionRef partition, const std::string& source) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().states.source_state(within_log(partition), source);
  }
  Result<std::vector<client::SourceSummary>> sources(PartitionRef partition, const std::string& connector) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().states.sources(within_log(partition), connector);
  }
  Result<client::SourceLoad> source_load(PartitionRef partition) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().states.source_load(within_log(partition));
  }
  void forget_split_async(PartitionRef partition, const client::ForgetSplit& request, Completion<void> done) override {
    const auto log = of_partition(partition);
    if (!log) return done(fail(log.error()));
    (*log)->store().states.forget_split_async(within_log(partition), request, std::move(done));
  }

  Result<void> set_paused(const std::string& connector, bool paused) override {
    SLUICE_TRY(const Log log, of_connector(connector));
    return log->store().connectors.set_paused(connector, paused);
  }
  Result<std::set<std::string>> paused_connectors() override {
    return united<std::set<std::string>>([this](const JoinedLog& log) {
      auto paused = log.store().connectors.paused_connectors();
      if (paused) std::erase_if(*paused, [&](const std::string& key) { return table_.log_of_connector(key) != log.number(); });
      return paused;
    });
  }
  Result<void> forget_connector(PartitionRef partition, const std::string& connector) override {
    SLUICE_TRY(const Log log, of_partition(partition));
    return log->store().connectors.forget_connector(within_log(partition), connector);
  }

  Result<Revisions> definition_revisions() override {
    return united<Revisions>([](const JoinedLog& log) { return log.store().definitions.definition_revisions(); });
  }
  Result<StoredDefinition> read_definition(const std::string& connector) override {
    SLUICE_TRY(const Log log, of_connector(connector));
    return log->store().definitions.read_definition(connector);
  }
  Result<void> write_definition(const std::string& connector, std::uint64_t replaces, const std::string& document) override {
    SLUICE_TRY(const Log log, of_connector(connector));
    return log->store().definitions.write_definition(connector, replaces, document);
  }

  [[nodiscard]] std::uint64_t log_warnings() const override {
    std::uint64_t warnings = 0;
    for (const Log& log : logs()) warnings += log->store().monitor.log_warnings();
    return warnings;
  }
  // Of the fullest disk.
  [[nodiscard]] client::StorageRoom storage_room() const override {
    client::StorageRoom least{.free_bytes = std::numeric_limits<std::uint64_t>::max()};
    for (const Log& log : logs()) {
      const client::StorageRoom room = log->store().monitor.storage_room();
      least = {std::min(least.free_bytes, room.free_bytes), least.takes_messages && room.takes_messages,
               least.takes_operations && room.takes_operations};
    }
    return least;
  }

 private:
  [[nodiscard]] Result<Log> of_topic(const client::TopicName& name) const {
    return table_.find(only_ ? *only_ : table_.log_of_topic(name));
  }
  [[nodiscard]] Result<Log> of_connector(const std::string& key) const {
    return table_.find(only_ ? *only_ : table_.log_of_connector(key));
  }
  [[nodiscard]] Result<Log> of_partition(PartitionRef partition) const { return table_.find(partition.group.value() >> kGroupBitsInLog); }

  [[nodiscard]] std::vector<Log> logs() const {
    if (!only_) return table_.all();
    const auto log = table_.find(*only_);
    return log ? std::vector{*log} : std::vector<Log>();
  }

  template <typename Set, typename List>
  [[nodiscard]] Result<Set> united(const List& list) const {
    Set all;
    for (const Log& log : logs()) {
      SLUICE_TRY(Set part, list(*log));
      all.merge(part);
    }
    return all;
  }

  LogTable& table_;
  std::optional<std::uint64_t> only_;
  Store roles_{*this, *this, *this, *this, *this, *this, *this, *this};
};

}  // namespace

std::shared_ptr<const Store> make_joined_store(LogTable& table, std::optional<std::uint64_t> only) {
  const auto joined = std::make_shared<JoinedStore>(table, only);
  return {joined, &joined->roles()};
}

}  // namespace sluice::store
