// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/native/native_store.hpp"

#include <utility>

#include "core/client/client.hpp"
#include "runtime/store/native/producers.hpp"

namespace sluice::store {
namespace {

class NativeStore final : public TopicAdmin,
                          public RecordWriter,
                          public RecordReader,
                          public OffsetStore,
                          public SourceStateStore,
                          public ConnectorAdmin,
                          public StorageMonitor,
                          public DefinitionStore {
 public:
  explicit NativeStore(client::Client& client) : client_(client), producers_(client) {}

  [[nodiscard]] const Store& roles() const { return roles_; }

  Result<client::TopicInfo> create_topic(const client::TopicName& name, const client::TopicOptions& options) override {
    SLUICE_CHECK(metadata::check_not_internal(name));
    return client_.create_topic(name, options);
  }
  Result<void> delete_topic(const client::TopicName& name) override {
    SLUICE_CHECK(metadata::check_not_internal(name));
    return client_.delete_topic(name);
  }
  Result<client::TopicInfo> set_retention(const client::TopicName& name, const client::RetentionOptions& retention) override {
    SLUICE_CHECK(metadata::check_not_internal(name));
    return client_.set_retention(name, retention);
  }
  Result<client::TopicInfo> add_partitions(const client::TopicName& name, std::uint32_t total) override {
    SLUICE_CHECK(metadata::check_not_internal(name));
    return client_.add_partitions(name, total);
  }
  Result<client::TopicInfo> configure_topic(const client::TopicName& name, const client::TopicOptions& options,
                                            const client::TopicOptions& base) override {
    SLUICE_CHECK(metadata::check_not_internal(name));
    return client_.configure_topic(name, options, base);
  }
  Result<client::TopicInfo> purge_topic(const client::TopicName& name) override {
    SLUICE_CHECK(metadata::check_not_internal(name));
    return client_.purge_topic(name);
  }
  Result<std::uint64_t> free_delivered(PartitionRef partition, Offset limit) override { return client_.free_delivered(partition, limit); }
  Result<client::TopicInfo> describe_topic(const client::TopicName& name) override {
    SLUICE_CHECK(metadata::check_not_internal(name));
    return client_.describe_topic(name);
  }
  Result<std::vector<client::TopicInfo>> list_topics() override {
    SLUICE_TRY(auto topics, client_.list_topics());
    std::erase_if(topics, [](const client::TopicInfo& topic) { return topic.name.stream == client::kInternalStream; });
    return topics;
  }
  Result<std::map<client::TopicName, Incarnation>> topic_incarnations() override {
    SLUICE_TRY(auto topics, client_.topic_incarnations());
    std::erase_if(topics, [](const auto& topic) { return topic.first.stream == client::kInternalStream; });
    return topics;
  }
  std::optional<client::KeyLayout> key_layout(PartitionRef partition) override { return client_.key_layout(partition); }
  [[nodiscard]] bool has_retention_holds() const override { return true; }

  void append_async(PartitionRef partition, client::AppendBatch batch, Completion<client::AppendResult> done) override {
    client_.append(partition, std::move(batch), std::move(done));
  }
  [[nodiscard]] bool accepts_state_patches() const override { return client_.accepts_state_patches(); }
  [[nodiscard]] bool accepts_row_blocks() const override { return client_.accepts_row_blocks(); }
  void compress_ahead(PartitionRef partition, client::AppendBatch& batch) override { batch.compress_ahead(client_.compression(partition)); }
  void send(PartitionRef partition, std::span<const RecordView> records, Completion<client::AppendResult> done) override {
    producers_.of(partition)->send(records, std::move(done));
  }

  void read_async(PartitionRef partition, const client::ReadRequest& request, Completion<client::UndecodedRead> done) override {
    client_.read(partition, request, std::move(done));
  }
  Result<Offset> offset_for_time(PartitionRef partition, TimestampUs at) override { return client_.offset_for_time(partition, at); }

  Result<client::GroupPosition> begin_assignment(PartitionRef partition, const BeginAssignment& request) override {
    return client_.begin_assignment(partition, request.group, request.start, request.placement);
  }
  Result<std::optional<client::GroupPosition>> position(PartitionRef partition, const std::string& group) override {
    return client_.position(partition, group);
  }
  Result<void> seek(PartitionRef partition, const std::string& group, Offset to) override { return client_.seek(partition, group, to); }
  void commit_async(PartitionRef partition, const CommitOffset& request, Completion<void> done) override {
    client_.commit(partition, request.group, request.epoch, request.committed_next, request.accounting, std::move(done));
  }

  void begin_source_async(PartitionRef partition, const BeginSource& request, Completion<client::BegunSource> done) override {
    client_.begin_source(partition, request.source, std::move(done), request.placement);
  }
  Result<std::optional<client::SourceState>> source_state(PartitionRef partition, const std::string& source) override {
    return client_.source_state(partition, source);
  }
  Result<std::vector<client::SourceSummary>> sources(PartitionRef partition, const std::string& connector) override {
    return client_.sources(partition, connector);
  }
  Result<client::SourceLoad> source_load(PartitionRef partition) override { return client_.source_load(partition); }
  void forget_split_async(PartitionRef partition, const client::ForgetSplit& request, Completion<void> done) override {
    client_.forget_split(partition, request, std::move(done));
  }

  Result<void> set_paused(const std::string& connector, bool paused) override { return client_.set_paused(connector, paused); }
  Result<std::set<std::string>> paused_connectors() override { return client_.paused_connectors(); }
  Result<void> forget_connector(PartitionRef partition, const std::string& connector) override {
    return client_.forget_connector(partition, connector);
  }

  Result<Revisions> definition_revisions() override { return client_.definition_revisions(); }
  Result<StoredDefinition> read_definition(const std::string& connector) override {
    SLUICE_TRY(auto stored, client_.read_definition(connector));
    return StoredDefinition{stored.revision.value(), std::move(stored.document)};
  }
  Result<void> write_definition(const std::string& connector, std::uint64_t replaces, const std::string& document) override {
    return client_.store_definition({connector, Op(replaces), document});
  }

  [[nodiscard]] std::uint64_t log_warnings() const override { return client_.log_warnings(); }
  [[nodiscard]] client::StorageRoom storage_room() const override { return client_.storage_room(); }

 private:
  client::Client& client_;
  Producers producers_;
  Store roles_{*this, *this, *this, *this, *this, *this, *this, *this};
};

}  // namespace

std::shared_ptr<const Store> make_native_store(client::Client& client) {
  const auto native = std::make_shared<NativeStore>(client);
  return {native, &native->roles()};
}

}  // namespace sluice::store
