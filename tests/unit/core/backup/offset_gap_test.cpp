// SPDX-License-Identifier: Apache-2.0
#include "core/backup/offset_gap.hpp"

#include <array>

#include "core/client/answer.hpp"
#include "core/partition/errc.hpp"
#include "tests/unit/core/client/client_fixture.hpp"

namespace sluice::backup {
namespace {

using OffsetGap = client::ClientTest;

TEST_F(OffsetGap, FencesTheProducersOfOpenTransactionsAndLeavesThemOpen) {
  const GroupId group = create("t").partitions.front().ref.group;
  const auto propose = [&](const partition::PartitionOp& op) {
    const auto send = [&](auto done) {
      node_->propose(group, op, [done = std::move(done)](const Result<node::PartitionView>& view) mutable {
        done(Result<partition::TransactionIndex>(view.value().state->transactions()));
      });
    };
    return client::Answer<partition::TransactionIndex>::wait(std::chrono::minutes(1), send).value();
  };
  const partition::BeginTransaction begin{{7, 1, 3}, "payments"};
  EXPECT_TRUE(propose(begin).check({7, 1, 0, true}));
  stop();
  ASSERT_TRUE(skip_used_offsets(storage::posix_storage(), system_clock(), node_options().data_dir));
  start();
  const partition::TransactionIndex restored = propose(begin);
  EXPECT_TRUE(restored.find(7)->is_open());
  // The producer may have restarted since the backup.
  for (const std::int16_t epoch : std::to_array<std::int16_t>({1, 2, INT16_MAX - 1})) {
    const Result<void> admitted = restored.check({7, epoch, 0, true});
    EXPECT_TRUE(!admitted && admitted.error().is(partition::Errc::kFenced)) << epoch;
  }
}

}  // namespace
}  // namespace sluice::backup
