// SPDX-License-Identifier: Apache-2.0
#include "core/backup/record_tail.hpp"

#include <gtest/gtest.h>

#include "core/partition/aborted_ranges.hpp"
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

TEST(RecordTail, KeepsTransactionsButAbortsThoseDecidedBeyondTheCut) {
  RecordTail tail({}, Offset(10));
  entry::EntryStamp stamp{};
  stamp.op = Op(1);
  const auto keep = [&](entry::EntryKind kind, Bytes body) {
    return tail.keep(entry::EntryDraft::operation(kind, body).value().stamp(stamp).view).value();
  };
  const auto commits = [&](bool committed, std::uint64_t decision) {
    const partition::PartitionOp end = partition::EndTransaction{{7, 1, 3}, committed, Offset(decision)};
    const entry::SharedEntry kept = keep(entry::EntryKind::kTransactionEnd, encode(end)).value().stamp(stamp);
    EXPECT_EQ(kept.header().kind, entry::EntryKind::kTransactionEnd);
    return std::get<partition::EndTransaction>(partition::decode_op(kept.view.body()).value()).commits;
  };
  EXPECT_TRUE(keeps(tail, partition::BeginTransaction{{7, 1, 3}, "payments"}));
  EXPECT_TRUE(commits(true, 9));
  EXPECT_FALSE(commits(true, 10));
  EXPECT_FALSE(commits(false, 9));
  const std::vector<partition::AbortedRange> ranges{{7, {Offset(0), Offset(1)}}};
  EXPECT_FALSE(keep(entry::EntryKind::kPartitionOp, partition::encode_aborted_block(ranges)));
}

}  // namespace
}  // namespace sluice::backup
