// SPDX-License-Identifier: Apache-2.0
#include "core/backup/record_tail.hpp"

#include <gtest/gtest.h>

#include "core/partition/op.hpp"

namespace sluice::backup {
namespace {

bool keeps(RecordTail& tail, const partition::PartitionOp& op) {
  auto draft = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, encode(op)).value();
  draft.set_request(ClientId(U128{1, 2}), RequestNumber(3));
  entry::EntryStamp stamp{};
  stamp.op = Op(1);
  const auto kept = tail.keep(std::move(draft).stamp(stamp).view).value();
  EXPECT_FALSE(kept && kept->header().has(entry::flag::kHasClient));
  return kept.has_value();
}

TEST(RecordTail, KeepsTheStatesThatALaterPatchMayNeed) {
  const auto state_of = [](const char* source) { return partition::StateEnvelope{Epoch(1), {.connector = source, .sequence = 1}}; };
  RecordTail tail({"settled"});
  EXPECT_TRUE(keeps(tail, state_of("settled")));
  EXPECT_TRUE(keeps(tail, state_of("settled/split")));
  EXPECT_FALSE(keeps(tail, state_of("other")));
  EXPECT_FALSE(keeps(tail, partition::CommitOffset{"settled"}));
  EXPECT_FALSE(keeps(tail, partition::BeginSource{"settled"}));
  EXPECT_FALSE(keeps(tail, state_of("settled")));
}

}  // namespace
}  // namespace sluice::backup
