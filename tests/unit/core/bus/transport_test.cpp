// SPDX-License-Identifier: Apache-2.0
#include <thread>

#include "tests/unit/core/bus/loopback.hpp"

namespace sluice::bus::test {
namespace {

// Parameters: TLS, read buffer size.
class Transport : public Loopback, public testing::WithParamInterface<std::tuple<bool, std::size_t>> {
 protected:
  [[nodiscard]] Options config(PeerIndex self) const {
    Options options = member(self, std::get<0>(GetParam()) ? kSecret : "");
    options.read_buffer_size = std::get<1>(GetParam());
    return options;
  }
};
INSTANTIATE_TEST_SUITE_P(Modes, Transport, testing::Combine(testing::Bool(), testing::Values<std::size_t>(0, 4096, 32768)));

TEST_P(Transport, DeliversFramesOfAllSizesInBothDirections) {
  Node a(config(0));
  Node b(config(1));
  ASSERT_TRUE(a.await_links({true}));
  ASSERT_TRUE(b.await_links({true}));
  std::vector<Frame> expected;
  for (const std::size_t size : {0U, 1U, 4088U, 4096U, 4097U, 16384U, 32768U, 1500000U, 0U, 7U}) {
    ByteVector bytes(size);
    for (std::size_t i = 0; i < size; ++i) bytes[i] = static_cast<std::byte>(i % 251);
    const auto type = static_cast<std::uint8_t>(255 - expected.size());
    const SharedBytes all = WriteBuffer::share(bytes);
    const Bytes head = all.bytes.first(size / 3);
    ASSERT_TRUE(a->send(1, Lane::kBulk, type, {head.begin(), head.end()}, {all.bytes.subspan(head.size()), all.owner}));
    ASSERT_TRUE(b->send(0, Lane::kControl, type, {}, {.bytes = bytes}));
    expected.push_back({.type = type, .body = bytes});
  }
  for (Node* node : {&a, &b}) {
    ASSERT_TRUE(node->await_frames(expected.size()));
    EXPECT_TRUE(node->events().frames == expected);
  }
  a->stop();
  EXPECT_EQ(a->stats()[1].outbound_frames, expected.size());
}

TEST_P(Transport, KeepsTheOrderOfConcurrentSenders) {
  Node a(config(0));
  Node b(config(1));
  ASSERT_TRUE(a.await_links({true}));
  const auto produce = [&](Lane lane, std::uint8_t type) {
    for (int i = 0; i < 1000; ++i) EXPECT_TRUE(a->send(1, lane, type, bytes_of(std::to_string(i))));
  };
  const std::array threads{std::jthread(produce, Lane::kControl, std::uint8_t{0}), std::jthread(produce, Lane::kBulk, std::uint8_t{1}),
                           std::jthread(produce, Lane::kBulk, std::uint8_t{2})};
  ASSERT_TRUE(b.await_frames(3000));
  std::array<int, 3> next{};
  for (const Frame& frame : b.events().frames) ASSERT_EQ(as_text(frame.body), std::to_string(next.at(frame.type)++));
}

TEST_P(Transport, BatchesReadsAndDeliversBufferedFramesAfterEof) {
  Node b(config(1));
  ManualPeer a(config(0), b->port());
  ASSERT_TRUE(a.connect());
  // One TLS record per frame, all in one socket write.
  ByteVector burst;
  for (int i = 0; i < 200; ++i) {
    a.session.send({.head = ByteVector(40)});
    ASSERT_TRUE(a.session.encrypt());
    const Bytes wire = a.session.output().segments().front().bytes;
    ByteWriter(burst).put_bytes(wire);
    a.session.output().consume(wire.size());
  }
  a.socket.write(burst);
  a.socket.end_writes();
  ASSERT_TRUE(b.await_links({true, false}));
  EXPECT_EQ(b.events().frames.size(), 200U);
  const PeerStats stats = b->stats()[0];
  EXPECT_EQ(stats.inbound_frames, 200U);
  EXPECT_EQ(stats.inbound_bytes, burst.size());
  const std::size_t capacity = std::get<1>(GetParam());
  EXPECT_EQ(stats.socket_reads, capacity == 0 ? 400 : round_up(burst.size(), capacity) / capacity);
}

TEST_P(Transport, BoundsTheBulkLaneAndWritesControlFirst) {
  Options options = config(1);
  options.bulk_queue_bytes = 8U << 20;
  Node b(options);
  ManualPeer a(config(0), b->port());
  ASSERT_TRUE(a.connect());
  ASSERT_TRUE(b.await_links({true}));
  const SharedBytes body = WriteBuffer::share(ByteVector(64U << 10));
  int accepted = 0;
  while (b->send(0, Lane::kBulk, 0, {}, body)) ASSERT_LT(++accepted, 1000);
  EXPECT_EQ(b->stats()[0].dropped_frames, 1U);
  EXPECT_GT(body.owner.use_count(), 1);
  for (int i = 0; i < 500; ++i) ASSERT_TRUE(b->send(0, Lane::kControl, 1, {}));
  int bulk = 0;
  for (int control = 0; control < 500;) ++(a.receive().type == 1 ? control : bulk);
  EXPECT_LT(bulk, accepted / 2);
  EXPECT_LT(b->stats()[0].socket_writes, 100U);
  b->stop();
}

using Links = Loopback;

TEST_F(Links, ThreeNodesFormAMeshUsingHostNames) {
  std::deque<Node> nodes;
  for (PeerIndex i = 0; i < 3; ++i) {
    Options options = member(i);
    options.listen = options.members[i].address;
    for (Member& each : options.members) each.address.replace(0, each.address.find(':'), "localhost");
    nodes.emplace_back(options);
  }
  for (Node& node : nodes) ASSERT_TRUE(node.await_links({true, true}));
  for (PeerIndex from = 0; from < 3; ++from) {
    for (PeerIndex to = 0; to < 4; ++to) EXPECT_EQ(nodes[from]->send(to, Lane::kControl, from, {}), to != from && to < 3);
  }
  for (Node& node : nodes) {
    ASSERT_TRUE(node.await_frames(2));
    for (const std::size_t i : {0U, 1U}) EXPECT_EQ(node.events().frames[i].type, node.events().senders[i]);
  }
}

TEST_F(Links, CarriesTheLargestFrameAndRejectsALargerOne) {
  Node a(member(0));
  Node b(member(1));
  ASSERT_TRUE(a.await_links({true}));
  const SharedBytes body = WriteBuffer::share(ByteVector(kFrameBytesMax));
  EXPECT_FALSE(a->send(1, Lane::kBulk, 0, ByteVector(1), body));
  ASSERT_TRUE(a->send(1, Lane::kBulk, 0, {}, body));
  EXPECT_TRUE(b.await([](const auto& seen) { return seen.frames.size() == 1 && seen.frames[0].body.size() == kFrameBytesMax; }));
}

TEST_F(Links, ReconnectsAfterEitherSideRestarts) {
  for (PeerIndex stays = 0; stays < 2; ++stays) {
    const PeerIndex restarts = stays == 0 ? 1 : 0;
    Node node(member(stays));
    std::vector<bool> links;
    for (std::size_t round = 1; round <= 3; ++round) {
      EXPECT_FALSE(node->send(restarts, Lane::kControl, 0, {}));
      Node other(member(restarts));
      ASSERT_TRUE(other.await_links({true}));
      ASSERT_TRUE(other->send(stays, Lane::kControl, 0, bytes_of("sent just before stop")));
      other->stop();
      links.insert(links.end(), {true, false});
      ASSERT_TRUE(node.await_links(links));
      EXPECT_EQ(node.events().frames.size(), round);
    }
  }
}

TEST_F(Links, KeepalivesHoldAnIdleLinkAndSilenceDropsIt) {
  Options options = member(1);
  options.silence_timeout = std::chrono::milliseconds(1500);
  Node b(options);
  ManualPeer a(member(0), b->port());
  ASSERT_TRUE(a.connect());
  for (int i = 0; i < 7; ++i) {
    ASSERT_EQ(a.receive().kind, FrameKind::kKeepalive);
    a.session.send({.kind = FrameKind::kKeepalive});
    a.flush();
  }
  EXPECT_TRUE(b.await_links({true, false}));
  EXPECT_TRUE(b.await_warning("sent nothing for 1500 ms"));
  EXPECT_TRUE(b.await_warning("no connection to node n2"));
  EXPECT_TRUE(b.events().frames.empty());
}

TEST_F(Links, ANewConnectionReplacesTheOldOne) {
  Node b(member(1));
  ManualPeer old(member(0), b->port());
  ASSERT_TRUE(old.connect());
  ASSERT_TRUE(b.await_links({true}));
  Node a(member(0));
  ASSERT_TRUE(b.await_links({true, false, true}));
  EXPECT_TRUE(old.socket.await_close());
  ASSERT_TRUE(b->send(0, Lane::kControl, 0, {}));
  EXPECT_TRUE(a.await_frames(1));
}

TEST_F(Links, EachStepOfASecretRotationConnects) {
  for (PeerIndex rotated = 0; rotated < 2; ++rotated) {
    for (const char* secret : {kSecret, kOtherSecret}) {
      Options options = member(rotated, kOtherSecret);
      options.previous_secret = kSecret;
      Node a(options);
      Node b(member(rotated == 0 ? 1 : 0, secret));
      ASSERT_TRUE(a.await_links({true}));
      ASSERT_TRUE(b.await_links({true}));
      EXPECT_TRUE(a.events().warnings.empty() && b.events().warnings.empty());
    }
  }
}

}  // namespace
}  // namespace sluice::bus::test
