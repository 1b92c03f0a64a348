// SPDX-License-Identifier: Apache-2.0
#include "runtime/store/native/native_store.hpp"

#include "core/client/client.hpp"
#include "core/node/node.hpp"
#include "tests/unit/core/node/node_fixture.hpp"
#include "tests/unit/runtime/store/store_contract.hpp"

namespace sluice::store {
namespace {

class SingleNode final : public BackEndUnderTest {
 public:
  SingleNode() { open(); }
  ~SingleNode() override { close(); }

  const Store& store() override { return *store_; }
  void restart() override {
    close();
    open();
  }

 private:
  void open() {
    node::NodeOptions options;
    options.data_dir = directory_ / "data";
    options.shards = 1;
    node_ = node::Node::open(std::move(options)).value();
    client_ = std::make_unique<client::Client>(*node_);
    store_ = make_native_store(*client_);
  }

  void close() {
    store_.reset();
    client_.reset();
    EXPECT_TRUE(node_->close(std::chrono::seconds(60)));
    node_.reset();
  }

  node::TemporaryDirectory directory_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<client::Client> client_;
  std::shared_ptr<const Store> store_;
};

std::unique_ptr<BackEndUnderTest> make_single_node() {
  return std::make_unique<SingleNode>();
}

}  // namespace

INSTANTIATE_TEST_SUITE_P(Native, StoreContract, testing::Values(&make_single_node));

}  // namespace sluice::store
