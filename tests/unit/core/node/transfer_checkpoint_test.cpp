// SPDX-License-Identifier: Apache-2.0
#include "core/node/replication/transfer_checkpoint.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "tests/unit/core/hex_dump.hpp"

namespace sluice::node {
namespace {

TransferCheckpoint example() {
  return {.last = {.op = Op(7), .view = View(3), .id = {7, 0}, .parent = {6, 0}},
          .state = {.group = GroupId(1),
                    .incarnation = Incarnation(2),
                    .op = Op(7),
                    .id = {7, 0},
                    .next_offset = Offset(40),
                    .last_timestamp = TimestampUs(1000),
                    .body = {}}};
}

TEST(TransferCheckpoint, ComesBackAsItWas) {
  const ByteVector bytes = encode_transfer(example());
  const auto decoded = decode_transfer(bytes);
  ASSERT_TRUE(decoded.has_value()) << decoded.error().to_string();
  EXPECT_EQ(decoded->last, example().last);
  EXPECT_EQ(log::encode_checkpoint(decoded->state), log::encode_checkpoint(example().state));
  EXPECT_EQ(name_of(*decoded, bytes), name_of(example(), bytes));
}

TEST(TransferCheckpoint, IsRefusedWithADamagedByte) {
  const ByteVector bytes = encode_transfer(example());
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    ByteVector damaged = bytes;
    damaged[at] ^= std::byte{1};
    EXPECT_FALSE(decode_transfer(damaged).has_value()) << at;
    EXPECT_FALSE(decode_transfer(Bytes(bytes).first(at)).has_value()) << at;
  }
}

TEST(TransferCheckpoint, TheReferenceShowsItsBytes) {
  std::ostringstream page;
  page << std::ifstream(SLUICE_LOG_FORMAT_PAGE).rdbuf();
  const std::string dump = test::hex_dump(encode_transfer(example()));
  EXPECT_NE(page.str().find(dump), std::string::npos) << dump;
}

TEST(TransferCheckpoint, HasAsManyChunksAsItNeeds) {
  TransferCheckpoint checkpoint = example();
  const std::size_t rest = encode_transfer(checkpoint).size();
  checkpoint.state.body.resize(kChunkBytes - rest);
  EXPECT_EQ(name_of(checkpoint, encode_transfer(checkpoint)).chunks, 1U);
  checkpoint.state.body.resize(kChunkBytes - rest + 1);
  EXPECT_EQ(name_of(checkpoint, encode_transfer(checkpoint)).chunks, 2U);
}

}  // namespace
}  // namespace sluice::node
