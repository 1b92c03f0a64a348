// SPDX-License-Identifier: Apache-2.0
#include "core/partition/op.hpp"

#include <gtest/gtest.h>

#include "core/partition/errc.hpp"

namespace sluice::partition {
namespace {

std::string op_hex(Bytes bytes) {
  std::string out;
  for (std::size_t i = 0; i < bytes.size(); ++i) out += fmt::format("{}{:02x}", i == 0 ? "" : " ", static_cast<unsigned>(bytes[i]));
  return out;
}

const std::vector<PartitionOp> kEveryOp{
    BeginAssignment{"orders", Offset(7)},
    CommitOffset{"orders", Epoch(3), Offset(21), {1, 2, 3, 4, 5, 6}},
    BeginSource{"files"},
    Trim{Offset(9)},
    StateEnvelope{Epoch(2), {.connector = "files", .sequence = 3, .bytes = {std::byte{4}}}},
    ForgetSplit{"files/a", Epoch(7), true},
    SeekGroup{"orders", Offset(5)},
    BeginAssignment{"orders", Offset(5), Epoch(9)},
    BeginSource{"in/a", Epoch(9)},
    ForgetConnector{"orders"},
    RegisterGroup{"orders"},
    BeginTransaction{{7, 1, 3}, "payments"},
    EndTransaction{{7, 1, 3}, true, Offset(9)},
};

// The worked example of docs/internals/partition-format.md.
TEST(PartitionOp, CommitOffsetHasTheDocumentedBytes) {
  const CommitOffset commit{"g", Epoch(2), Offset(300), {.delivered = 298, .dead_lettered = 2}};
  EXPECT_EQ(op_hex(encode(PartitionOp(commit))),
            "01 00 02 00 01 00 00 00 67 02 00 00 00 00 00 00 00 2c 01 00 00 00 00 00 00 2a 01 00 00 00 00 00 00 00 00 00 00 00 00 00 00 "
            "00 00 00 00 00 00 00 00 02 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00 00");
}

// The worked example of docs/internals/transactions.md.
TEST(PartitionOp, EndTransactionHasTheDocumentedBytes) {
  ByteVector bytes = encode(PartitionOp(EndTransaction{{7, 1, 3}, true, Offset(9)}));
  EXPECT_EQ(op_hex(bytes), "07 00 0d 00 07 00 00 00 00 00 00 00 01 00 03 00 00 00 00 00 00 00 01 09 00 00 00 00 00 00 00");
  bytes.at(22) = std::byte{2};
  EXPECT_FALSE(decode_op(bytes).has_value());
  EXPECT_EQ(op_hex(encode(PartitionOp(BeginTransaction{{7, 1, 3}, "a"}))),
            "07 00 0c 00 07 00 00 00 00 00 00 00 01 00 03 00 00 00 00 00 00 00 01 00 00 00 61");
  EXPECT_FALSE(decode_op(encode(PartitionOp(BeginTransaction{{-1, 1, 3}}))).has_value());
  EXPECT_FALSE(decode_op(encode(PartitionOp(BeginTransaction{{7, -1, 3}}))).has_value());
}

TEST(PartitionOp, RoundTripsEveryKind) {
  for (const PartitionOp& op : kEveryOp) {
    const auto back = decode_op(encode(op));
    ASSERT_TRUE(back.has_value()) << back.error().to_string();
    EXPECT_EQ(*back, op);
  }
}

TEST(PartitionOp, RefusesEveryTruncationAndAnExtraByte) {
  for (const PartitionOp& op : kEveryOp) {
    ByteVector whole = encode(op);
    for (std::size_t size = 0; size < whole.size(); ++size) EXPECT_FALSE(decode_op(Bytes(whole).first(size)).has_value()) << size;
    whole.push_back(std::byte{0});
    EXPECT_FALSE(decode_op(whole).has_value());
  }
}

TEST(PartitionOp, RefusesANewerVersionNamingBoth) {
  ByteVector bytes = encode(kEveryOp.front());
  store_le<std::uint16_t>(bytes.data(), 8);
  const auto refused = decode_op(bytes);
  ASSERT_FALSE(refused.has_value());
  EXPECT_TRUE(refused.error().is(Errc::kTooNew));
  EXPECT_NE(refused.error().message().find("version 8"), std::string::npos);
  EXPECT_NE(refused.error().message().find("up to 7"), std::string::npos);
}

// The worked example of docs/internals/partition-format.md.
TEST(PartitionOp, ForgetSplitHasTheDocumentedBytes) {
  EXPECT_EQ(op_hex(encode(PartitionOp(ForgetSplit{"in/a", Epoch(7), true}))),
            "03 00 06 00 04 00 00 00 69 6e 2f 61 07 00 00 00 00 00 00 00 01");
  ByteVector bytes = encode(PartitionOp(ForgetSplit{"in/a", Epoch(7), true}));
  bytes.back() = std::byte{2};
  EXPECT_FALSE(decode_op(bytes).has_value());
}

// So that a release before splits reads the log of a daemon that has none, and refuses any other.
TEST(PartitionOp, IsOfVersionTwoOnlyForTheNameOfASplit) {
  const auto version_of = [](const PartitionOp& op) {
    const ByteVector bytes = encode(op);
    EXPECT_EQ(decode_op(bytes).value(), op);
    return load_le<std::uint16_t>(bytes.data());
  };
  const std::string key(kMemberNameMax, 'k');
  const std::string split = key + '/' + std::string(kSplitNameMax, 's');
  EXPECT_EQ(version_of(BeginSource{key}), 1);
  EXPECT_EQ(version_of(BeginSource{split}), 2);
  EXPECT_EQ(version_of(BeginSource{"in/a"}), 2);
  EXPECT_EQ(version_of(StateEnvelope{Epoch(1), {.connector = key}}), 1);
  EXPECT_EQ(version_of(StateEnvelope{Epoch(1), {.connector = split}}), 2);
  EXPECT_EQ(version_of(StateEnvelope{Epoch(1), {.connector = "in/a"}}), 2);
  EXPECT_EQ(load_le<std::uint16_t>(encode_envelope({Epoch(1), {.connector = "in/a"}}).data()), 2);
  EXPECT_EQ(version_of(Trim{Offset(1)}), 1);
  EXPECT_TRUE(validate(SourceState{.connector = split + 's'}).error().is(Errc::kInvalidName));
}

TEST(StateEnvelope, RoundTripsAndRefusesEveryTruncation) {
  const StateEnvelope envelope{Epoch(5),
                               {.connector = "files",
                                .state_version = 2,
                                .writer_version = "1.4.0",
                                .sequence = 99,
                                .accounting = {.delivered = 7, .skipped = 1},
                                .in = 8,
                                .bytes = {std::byte{1}, std::byte{2}}}};
  const ByteVector whole = encode_envelope(envelope);
  const auto back = decode_envelope(whole);
  ASSERT_TRUE(back.has_value()) << back.error().to_string();
  EXPECT_EQ(*back, envelope);
  for (std::size_t size = 0; size < whole.size(); ++size) EXPECT_FALSE(decode_envelope(Bytes(whole).first(size)).has_value()) << size;
}

// The worked example of docs/internals/partition-format.md.
TEST(StateEnvelope, ThatOfDeadLettersHasTheDocumentedBytes) {
  std::string expected =
      "01 00 02 00 00 00 00 00 00 00 0b 00 00 00 6f 72 64 65 72 73 5f 68 74 74 70 00 00 00 00 00 00 00 00 05 00 00 00 00 00 00 00";
  for (int i = 0; i < 60; ++i) expected += " 00";
  EXPECT_EQ(op_hex(encode_envelope({Epoch(2), {.connector = "orders_http", .sequence = 5}})), expected);
}

TEST(StateEnvelope, StateBeyondItsLimitIsRefusedWithBothSizes) {
  const SourceState state{.connector = "files", .bytes = ByteVector(kSourceStateBytesMax + 1)};
  const auto refused = validate(state);
  ASSERT_FALSE(refused.has_value());
  EXPECT_TRUE(refused.error().is(Errc::kStateTooLarge));
  EXPECT_NE(refused.error().message().find("1048577"), std::string::npos);
  EXPECT_NE(refused.error().message().find("1048576"), std::string::npos);
}

}  // namespace
}  // namespace sluice::partition
