// SPDX-License-Identifier: Apache-2.0
#include "core/bus/vsr_codec.hpp"

#include <gtest/gtest.h>

namespace sluice::bus::test {
namespace {

struct VsrCodec : testing::Test {
  using Body = decltype(vsr::Message::body);

  [[nodiscard]] ByteVector frame(const Body& body, GroupId group = GroupId(5)) const {
    const vsr::Message message{.from = vsr::ReplicaIndex(2), .view = View(7), .body = body};
    ByteVector bytes = encode_vsr(group, Incarnation(6), message);
    if (lane_of(message) == Lane::kBulk) ByteWriter(bytes).put_bytes(stored.view.bytes());
    return bytes;
  }

  // Checks that the listed fields survive a round trip, and that truncated or extended frames are rejected.
  template <typename T, typename... Fields>
  void check(const T& sent, Fields... fields) {
    ByteVector bytes = frame(sent);
    const auto decoded = decode_vsr(2, bytes);
    ASSERT_TRUE(decoded) << decoded.error().to_string();
    ASSERT_TRUE(std::holds_alternative<T>(decoded->message.body));
    EXPECT_TRUE(((std::invoke(fields, sent) == std::invoke(fields, std::get<T>(decoded->message.body))) && ...));
    EXPECT_TRUE(decoded->group == GroupId(5) && decoded->incarnation == Incarnation(6) && decoded->message.view == View(7));
    EXPECT_EQ(as_text(decoded->payload.bytes), lane_of(decoded->message) == Lane::kBulk ? as_text(stored.view.bytes()) : "");
    ++checked;
    if (std::is_same_v<T, vsr::Chunk>) return;  // has any length; the checkpoint's digest protects it
    for (auto end = bytes.begin(); end != bytes.end(); ++end) ASSERT_FALSE(decode_vsr(2, {bytes.begin(), end}));
    bytes.emplace_back();
    EXPECT_FALSE(decode_vsr(2, bytes));
  }

  U128 id{11, 12};
  entry::SharedEntry stored = entry::EntryDraft::operation(entry::EntryKind::kPartitionOp, as_bytes("body"))
                                  .value()
                                  .stamp({GroupId(5), Incarnation(6), Op(9), id, Op(8), View(3), Offset(0), TimestampUs(1)});
  vsr::Header header = vsr::header_of(stored.header());
  std::size_t checked = 0;
};

TEST_F(VsrCodec, EveryMessageRoundTrips) {
  const std::vector<vsr::Header> headers(2, header);
  vsr::Dvc dvc{vsr::ReplicaIndex(2), View(7), View(4), Op(9), Op(8), vsr::kEverything, headers, {}, {}};
  dvc.present.set(0).set(63).set(64);
  dvc.nack.set(127);
  check(vsr::Prepare{header, Op(8)}, &vsr::Prepare::header, &vsr::Prepare::commit);
  check(vsr::PrepareOk{header.op_id()}, &vsr::PrepareOk::entry);
  check(vsr::Commit{Op(8)}, &vsr::Commit::commit);
  check(vsr::StartViewChange{});
  check(vsr::DoViewChange{dvc}, [](const vsr::DoViewChange& m) {
    const vsr::Dvc& d = m.dvc;
    return std::tuple(d.log_view, d.op, d.commit, d.doubtful_to, d.present, d.nack, std::vector(d.headers.begin(), d.headers.end()));
  });
  check(vsr::StartView{Op(8), headers, 21}, &vsr::StartView::commit, &vsr::StartView::nonce,
        [](const vsr::StartView& m) { return std::vector(m.headers.begin(), m.headers.end()); });
  check(vsr::RequestStartView{21, true}, &vsr::RequestStartView::nonce, &vsr::RequestStartView::lost);
  check(vsr::CurrentView{21}, &vsr::CurrentView::nonce);
  check(vsr::RequestEntries{Op(1), Op(4)}, &vsr::RequestEntries::first, &vsr::RequestEntries::last);
  check(vsr::RepairEntry{header, Op(20)}, &vsr::RepairEntry::header, &vsr::RepairEntry::commit);
  check(vsr::OfferCheckpoint{{header, 3, id}}, &vsr::OfferCheckpoint::checkpoint);
  check(vsr::RequestChunks{id, 1, 3}, &vsr::RequestChunks::digest, &vsr::RequestChunks::first, &vsr::RequestChunks::end);
  check(vsr::Chunk{id, 2}, &vsr::Chunk::digest, &vsr::Chunk::index);
  check(vsr::AlsoLost{21}, &vsr::AlsoLost::nonce);
  check(vsr::StandsStill{{vsr::StandstillCause::kContradiction, Op(2), vsr::kEverything}}, &vsr::StandsStill::why);
  EXPECT_EQ(checked, std::variant_size_v<Body>);
}

TEST_F(VsrCodec, HasTheDocumentedLayoutAndRejectsOtherVersions) {
  ByteVector bytes = frame(vsr::Commit{Op(8)});
  std::string hex;
  for (const std::byte byte : bytes) hex += fmt::format("{:02x}", std::to_integer<int>(byte));
  EXPECT_EQ(hex, "0102020007000000050000000000000006000000000000000800000000000000");
  bytes[0] = std::byte{2};
  const auto decoded = decode_vsr(2, bytes);
  EXPECT_TRUE(!decoded && decoded.error().is(Errc::kUnsupportedVersion));
}

TEST_F(VsrCodec, RejectsACorruptOrMisdirectedEntry) {
  const ByteVector intact = frame(vsr::Prepare{header, Op(8)});
  for (std::size_t at = intact.size() - stored.view.bytes().size(); at < intact.size(); ++at) {
    ByteVector corrupt = intact;
    corrupt[at] ^= std::byte{1};
    EXPECT_FALSE(decode_vsr(2, corrupt)) << at;
  }
  EXPECT_FALSE(decode_vsr(1, intact));
  EXPECT_FALSE(decode_vsr(2, frame(vsr::Prepare{header, Op(8)}, GroupId(4))));
  header.op = Op(10);
  EXPECT_FALSE(decode_vsr(2, frame(vsr::RepairEntry{header, Op(8)})));
}

TEST_F(VsrCodec, RejectsValuesOutOfRange) {
  const std::vector<vsr::Header> headers(vsr::kSuffixMax + 1, header);
  EXPECT_TRUE(decode_vsr(2, frame(vsr::StartView{Op(1), std::span(headers).first(vsr::kSuffixMax)})));
  const std::vector<Body> bodies{vsr::StartView{Op(1), headers},
                                 vsr::Commit{vsr::kEverything},
                                 vsr::RequestEntries{Op(0), Op(1)},
                                 vsr::RequestEntries{Op(2), Op(1)},
                                 vsr::RequestChunks{id, 1, 1},
                                 vsr::Chunk{id, vsr::kCheckpointChunksMax},
                                 vsr::DoViewChange{},
                                 vsr::StandsStill{{.cause = vsr::StandstillCause{3}}}};
  for (const Body& body : bodies) EXPECT_FALSE(decode_vsr(2, frame(body))) << body.index();
}

}  // namespace
}  // namespace sluice::bus::test
