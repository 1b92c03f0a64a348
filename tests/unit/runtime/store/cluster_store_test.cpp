// SPDX-License-Identifier: Apache-2.0
#include <unistd.h>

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
    EXPECT_TRUE(written || written.error().is(node::Errc::kUndecided));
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

}  // namespace

INSTANTIATE_TEST_SUITE_P(Cluster, StoreContract, testing::Values(&make_three_nodes));

}  // namespace sluice::store
