// SPDX-License-Identifier: Apache-2.0
#include <poll.h>
#include <unistd.h>

#include "core/client/answer.hpp"
#include "core/client/client.hpp"
#include "core/node/cluster/membership.hpp"
#include "core/node/cluster/reconfigure.hpp"
#include "core/node/node.hpp"
#include "runtime/store/native/native_store.hpp"
#include "tests/unit/core/node/node_fixture.hpp"
#include "tests/unit/runtime/store/store_contract.hpp"

namespace sluice::store {
namespace {

// The store is on the third node, which starts as a backup of the catalog and of the first partition.
class ThreeNodes final : public BackEndUnderTest {
 public:
  ThreeNodes() { open(true); }
  ~ThreeNodes() override { close(); }

  const Store& store() override { return *store_; }
  void restart() override {
    close();
    open(false);
  }

  void stop_third() {
    store_.reset();
    client_.reset();
    nodes_.pop_back();
  }
  node::Node& first() { return *nodes_.front(); }
  [[nodiscard]] bool offers_catalog_checkpoint(const std::string& name) const {
    return std::ranges::any_of(std::filesystem::directory_iterator(directory_ / (name + "/groups/0-0")),
                               [](const auto& file) { return file.path().extension() == ".offered"; });
  }

 private:
  void open(bool first) {
    node::ClusterOptions cluster{.bus = {.cluster = "contract"}};
    const std::string host = fmt::format("127.{}.{}.{}", 1 + (::getpid() >> 16), ::getpid() >> 8 & 255, ::getpid() & 255);
    for (int i = 0; i < 3; ++i) cluster.bus.members.push_back({fmt::format("n{}", i), fmt::format("{}:{}", host, 7401 + i)});
    for (; cluster.bus.self < 3; ++cluster.bus.self) {
      const std::string data_dir = directory_ / cluster.bus.members[cluster.bus.self].name;
      EXPECT_EQ(node::init_member(storage::posix_storage(), data_dir, cluster.seat()).has_value(), first);
      nodes_.push_back(
          node::Node::open({.data_dir = data_dir, .shards = 1, .io_threads = 2, .cluster = std::make_shared<node::ClusterOptions>(cluster)})
              .value());
    }
    client_ = std::make_unique<client::Client>(*nodes_.back());
    store_ = make_native_store(*client_);
    // A write waits for the quorum. The first election may leave its outcome unknown.
    const auto written = client_->set_paused("unused", false);
    EXPECT_TRUE(written || written.error().kind() == ErrorKind::kRetry);
  }

  void close() {
    store_.reset();
    client_.reset();
    for (const auto& node : nodes_) EXPECT_TRUE(node->close(std::chrono::seconds(60)));
    nodes_.clear();
  }

  node::TemporaryDirectory directory_;
  std::vector<std::unique_ptr<node::Node>> nodes_;
  std::unique_ptr<client::Client> client_;
  std::shared_ptr<const Store> store_;
};

std::unique_ptr<BackEndUnderTest> make_three_nodes() {
  return std::make_unique<ThreeNodes>();
}

bool eventually(const std::function<bool()>& holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(45);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    ::poll(nullptr, 0, 1);
  }
  return true;
}

TEST(ClusterCatalog, ANodeThatInstallsACheckpointOpensThePartitionsItNeverHad) {
  ThreeNodes cluster;
  cluster.stop_third();
  const client::TopicName name{"s", "missed"};
  ASSERT_TRUE(client::Client(cluster.first()).create_topic(name, {}));
  int definitions = 0;  // they fill the catalog's first segment, which is then deleted
  ASSERT_TRUE(eventually([&] {
    const std::string key = fmt::format("c{}", ++definitions);
    const auto filled = client::Answer<void>::wait(client::kOperationDeadline, [&](auto done) {
      cluster.first().propose(metadata::DefineConnector{key, Op(0), ByteVector(metadata::kDefinitionBytesMax)}, std::move(done));
    });
    cluster.first().propose(metadata::RemoveConnector{key}, [](const Result<void>&) {});
    return filled && cluster.offers_catalog_checkpoint("n0") && cluster.offers_catalog_checkpoint("n1");
  }));
  for (int start = 0; start < 2; ++start) {
    cluster.restart();
    EXPECT_TRUE(eventually([&] {
      const auto topic = cluster.store().topics.describe_topic(name);
      return topic && !topic->partitions.at(0).refused;
    }));
  }
  EXPECT_TRUE(cluster.offers_catalog_checkpoint("n2"));
}

TEST(ClusterCatalog, ABackupForwardsCompressedBatchesAndRetentionChanges) {
  ThreeNodes cluster;
  const Store& store = cluster.store();
  const client::TopicName name{"s", "t"};
  const PartitionRef partition = store.topics.create_topic(name, {}).value().partitions.at(0).ref;
  const std::string payload(100'000, 'x');
  RecordView record;
  record.payload = as_bytes(payload);
  client::AppendBatch batch;
  ASSERT_TRUE(batch.add(record));
  ASSERT_TRUE(store.writer.append(partition, batch));
  client::Client other(cluster.first());
  EXPECT_LT(other.describe_topic(name).value().partitions.at(0).size_bytes, 10'000U);
  const client::ReadResult read = other.read(partition, {}).value();
  EXPECT_EQ(as_text(*read.records.at(0).record.payload), payload);

  ASSERT_TRUE(store.topics.set_retention(name, {.age = std::chrono::seconds(1)}));
  EXPECT_TRUE(eventually([&] {
    const auto topic = other.describe_topic(name);
    return topic && topic->partitions.at(0).first_offset == Offset(1);
  }));
}

TEST(ClusterCatalog, ANewClusterAddsPartitionsThatAnAbsentNodeOpensLater) {
  ThreeNodes cluster;
  const client::TopicName name{"s", "t"};
  const client::TopicName internal{"_sluice", "t"};
  ASSERT_TRUE(cluster.store().topics.create_topic(name, {.partitioner = client::Partitioner::kMurmur2}));
  ASSERT_TRUE(cluster.store().topics.add_partitions(name, 2));
  ASSERT_TRUE(client::Client(cluster.first()).create_topic(internal, {}));
  EXPECT_EQ(cluster.store().topics.list_topics().value().size(), 1U);
  EXPECT_FALSE(cluster.store().topics.delete_topic(internal));
  cluster.stop_third();
  ASSERT_TRUE(eventually([&] {
    const auto topic = client::Client(cluster.first()).describe_topic(name);
    return topic && (topic->partitions.size() == 4 || client::Client(cluster.first()).add_partitions(name, 4));
  }));
  cluster.restart();
  ASSERT_TRUE(eventually([&] {
    const auto topic = cluster.store().topics.describe_topic(name);
    return topic && topic->partitions.size() == 4 && std::ranges::all_of(topic->partitions, [&](const client::PartitionInfo& partition) {
             return cluster.store().offsets.begin_assignment(partition.ref, {"sink"}).has_value();
           });
  }));
}

}  // namespace

INSTANTIATE_TEST_SUITE_P(Cluster, StoreContract, testing::Values(&make_three_nodes));

}  // namespace sluice::store
