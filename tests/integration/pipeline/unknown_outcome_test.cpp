// SPDX-License-Identifier: Apache-2.0
#include "core/node/errc.hpp"
#include "tests/integration/pipeline/pipeline_fixture.hpp"

namespace sluice::pipeline {
namespace {

// Reports the outcome of the first append as unknown, as a failover does.
class LossyWriter final : public store::RecordWriter {
 public:
  LossyWriter(std::shared_ptr<const store::Store> real, bool stores_it) : real_(std::move(real)), stores_it_(stores_it) {}

  void append_async(client::PartitionRef partition, client::AppendBatch batch, client::Completion<client::AppendResult> done) override {
    if (batch.count() == 0 || lost_.exchange(true)) return real_->writer.append_async(partition, std::move(batch), std::move(done));
    if (stores_it_) {
      EXPECT_TRUE(real_->writer.append(partition, std::move(batch)));
    }
    done(fail(node::Errc::kUndecided, "the primary changed"));
  }
  void send(client::PartitionRef partition, std::span<const RecordView> records, client::Completion<client::AppendResult> done) override {
    real_->writer.send(partition, records, std::move(done));
  }
  [[nodiscard]] const store::Store& roles() const { return roles_; }

 private:
  std::shared_ptr<const store::Store> real_;
  bool stores_it_;
  std::atomic<bool> lost_ = false;
  store::Store roles_{real_->topics,     *this,          real_->reader,     real_->offsets, real_->states,
                      real_->connectors, real_->monitor, real_->definitions};
};

class UnknownOutcome : public PipelineTest, public testing::WithParamInterface<bool> {};

TEST_P(UnknownOutcome, ASourceNeitherLosesNorRepeatsRecords) {
  const auto lossy = std::make_shared<LossyWriter>(store_, GetParam());
  store_ = {lossy, &lossy->roles()};
  backend_.offer({"a", "b"});
  start({source()});
  ASSERT_TRUE(eventually([&] { return status("in").restarts == 1; }));
  backend_.offer({"c"});
  ASSERT_TRUE(eventually([&] { return payloads().size() >= 3; }));
  EXPECT_EQ(payloads(), (std::vector<std::string>{"a", "b", "c"}));
  EXPECT_EQ(backend_.nacks, 0);
}

INSTANTIATE_TEST_SUITE_P(Stored, UnknownOutcome, testing::Bool());

}  // namespace
}  // namespace sluice::pipeline
