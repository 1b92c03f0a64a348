// SPDX-License-Identifier: Apache-2.0
#include "core/bus/warning_limiter.hpp"
#include "tests/unit/core/bus/loopback.hpp"

namespace sluice::bus::test {
namespace {

using Refusals = Loopback;
using OptionsChange = std::pair<const char*, void (*)(Options&)>;

TEST_F(Refusals, BothSidesExplainAMisconfiguration) {
  const std::vector<OptionsChange> cases{
      {"different cluster secret", [](Options& o) { o.secret = kOtherSecret; }},
      {"has a cluster secret", [](Options& o) { o.secret.clear(); }},
      {"bus.wrong_cluster", [](Options& o) { o.cluster = "staging"; }},
      {"configuration epoch", [](Options& o) { o.config_epoch = 7; }},
      {"member lists differ", [](Options& o) { o.members.pop_back(); }},
      {"is n1, not n2", [](Options& o) { std::swap(o.members[1].address, o.members[2].address); }},
  };
  for (const auto& [text, change] : cases) {
    Options options = member(0);
    change(options);
    Node a(options);
    Node b(member(1));
    for (Node* node : {&a, &b}) {
      ASSERT_TRUE(node->await_warning(text)) << text;
      EXPECT_TRUE(node->events().links.empty());
    }
  }
}

TEST_F(Refusals, TheRefusedSideLearnsTheReasonAndWarnsOnce) {
  for (PeerIndex strict = 0; strict < 2; ++strict) {
    Node refuser(member(strict), {.admit = [](PeerIndex, Bytes hello) -> Result<void> {
                   return fail(Errc::kConfigMismatch, "rolled back to\n" + std::string(as_text(hello)));
                 }});
    Options options = member(strict == 0 ? 1 : 0);
    options.hello = bytes_of("generation 3");
    Node refused(options);
    ASSERT_TRUE(refused.await([](const auto& seen) { return seen.refusals.size() >= 3; }));
    EXPECT_EQ(refused.events().refusals[0], "bus.config_mismatch: rolled back to?generation 3");
    EXPECT_EQ(refused.events().warnings.size(), 1U);
    EXPECT_TRUE(refused.events().links.empty() && refuser.events().links.empty());
  }
}

TEST_F(Refusals, DisconnectRepeatsTheHandshakeWithTheCurrentHello) {
  std::atomic<bool> raised{false};
  Node a(member(0), {.hello = [&] { return bytes_of(raised ? "level 2" : "level 1"); }});
  Node b(member(1), {.admit = [](PeerIndex, Bytes hello) -> Result<void> {
           if (as_text(hello) == "level 1") return {};
           return fail(Errc::kConfigMismatch, std::string(as_text(hello)));
         }});
  ASSERT_TRUE(a.await_links({true}));
  raised = true;
  a->disconnect(1, Error(Errc::kRefused, "too old"));
  ASSERT_TRUE(a.await([](const auto& seen) { return !seen.refusals.empty(); }));
  EXPECT_EQ(a.events().refusals[0], "bus.config_mismatch: level 2");
  EXPECT_EQ(a.events().links, (std::vector{true, false}));
}

TEST_F(Refusals, StrangersDoNotDisturbAnEstablishedLink) {
  Node a(member(0));
  Node b(member(1));
  ASSERT_TRUE(b.await_links({true}));
  for (const ByteVector& bytes : {bytes_of("GET / HTTP/1.1\r\n\r\n"), encode_preamble({.newest_version = 9, .oldest_version = 8})}) {
    const Socket stranger(b->port());
    stranger.write(bytes);
    EXPECT_TRUE(stranger.await_close());
  }
  EXPECT_TRUE(b.await_warning("does not speak the Sluice cluster protocol"));
  EXPECT_TRUE(b.await_warning("versions 8 to 9"));

  ManualPeer right_id_wrong_key(member(0), b->port());
  right_id_wrong_key.local.credentials.keys[0].bytes.fill(1);
  EXPECT_FALSE(right_id_wrong_key.connect());
  EXPECT_TRUE(b.await_warning("TLS authentication with the cluster secret failed"));

  ManualPeer same_name(member(1), b->port());
  EXPECT_FALSE(same_name.connect());
  EXPECT_TRUE(b.await_warning("node n1 reached n1"));

  ASSERT_TRUE(a->send(1, Lane::kControl, 0, {}));
  EXPECT_TRUE(b.await_frames(1));
  EXPECT_TRUE(b.await_links({true}));
}

TEST_F(Refusals, AnInvalidFrameClosesTheLink) {
  FrameHeader reserved = encode_frame_header(FrameKind::kData, 0, 0);
  reserved[7] = std::byte{1};
  for (const auto& [header, text] :
       {std::pair{encode_frame_header(FrameKind::kData, 0, kFrameBytesMax + 1), "bus.frame_too_large"},
        std::pair{encode_frame_header(FrameKind{9}, 0, 0), "unknown kind 9"},
        std::pair{encode_frame_header(FrameKind::kHello, 0, 0), "after the handshake"}, std::pair{reserved, "reserved bytes"}}) {
    Node b(member(1, ""));
    ManualPeer a(member(0, ""), b->port());
    ASSERT_TRUE(a.connect());
    a.socket.write(header);
    EXPECT_TRUE(b.await_warning(text));
    EXPECT_TRUE(b.await_links({true, false}));
    EXPECT_TRUE(b.events().frames.empty());
  }
}

TEST_F(Refusals, DataAndLargeFramesRequireAHandshake) {
  Node b(member(1, ""));
  for (const std::size_t size : {std::size_t{0}, kHandshakeFrameBytesMax + 1}) {
    const Socket early(b->port());
    early.write(encode_preamble({}));
    early.write(encode_frame_header(FrameKind::kData, 0, size));
    EXPECT_TRUE(b.await_warning(size == 0 ? "unexpected frame" : "the limit is 8192"));
  }
  EXPECT_TRUE(b.events().frames.empty());
}

TEST_F(Refusals, FramesAreEncryptedAndCorruptionIsDetected) {
  Node b(member(1));
  ManualPeer a(member(0), b->port());
  ASSERT_TRUE(a.connect());
  a.session.send({.head = bytes_of("a customer record")});
  ASSERT_TRUE(a.session.encrypt());
  std::string wire(as_text(a.session.output().segments().front().bytes));
  EXPECT_FALSE(wire.contains("customer"));
  wire[20] ^= 1;
  a.socket.write(as_bytes(wire));
  EXPECT_TRUE(b.await_warning("cannot decrypt"));
  EXPECT_TRUE(b.events().frames.empty());
}

TEST_F(Refusals, AnUnfinishedHandshakeTimesOut) {
  Options options = member(1);
  options.handshake_timeout = std::chrono::milliseconds(50);
  Node b(options);
  EXPECT_TRUE(Socket(b->port()).await_close());
  EXPECT_TRUE(b.await_warning("timed out after 50 ms"));
}

TEST_F(Refusals, IdleConnectionsAreCappedAndDoNotLockMembersOut) {
  Options options = member(1);
  options.unauthenticated_max = 2;
  Node b(options);
  const std::array<Socket, 3> idle{Socket(b->port()), Socket(b->port()), Socket(b->port())};
  EXPECT_TRUE(idle[0].await_close());
  const Node a(member(0));
  EXPECT_TRUE(b.await_links({true}));
}

TEST_F(Refusals, ABusyPortFailsOpen) {
  const Node first(member(2));
  const auto second = Bus::open(member(2), {});
  ASSERT_FALSE(second);
  EXPECT_TRUE(second.error().is(Errc::kListenFailed));
}

TEST_F(Refusals, InvalidOptionsAreNamed) {
  const std::vector<OptionsChange> cases{
      {"secret is required", [](Options& o) { o.listen = "0.0.0.0:1"; }},
      {"secret is required", [](Options& o) { o.members[1].address = "127.0.0.1.example:1"; }},
      {"shorter than 16", [](Options& o) { o.secret = "short"; }},
      {"requires a current", [](Options& o) { o.previous_secret = kSecret; }},
      {"replica_read_buffer_size", [](Options& o) { o.read_buffer_size = 4095; }},
      {"replica_read_buffer_size", [](Options& o) { o.read_buffer_size = (16U << 20) + 1; }},
      {"not among", [](Options& o) { o.self = 3; }},
      {"are named", [](Options& o) { o.members[1].name = "n0"; }},
      {"have the address", [](Options& o) { o.members[1].address = o.members[0].address; }},
  };
  for (const auto& [text, change] : cases) {
    Options options = member(0, "");
    change(options);
    const auto result = validate(options);
    EXPECT_TRUE(!result && result.error().message().contains(text)) << text;
  }
  Options options = member(0);
  for (const char* address :
       {"", "host", ":1", "host:", "host:0", "host:65536", "host:1\r", "http://host:1", "::1:1", "[]:1", "0.0.0.0:1"}) {
    options.members[1].address = address;
    EXPECT_FALSE(validate(options)) << address;
  }
  for (const char* address : {"[::1]:1", "node-1.example:65535"}) {
    options.members[1].address = address;
    EXPECT_TRUE(validate(options)) << address;
  }
}

TEST(Warnings, AreBoundedForManyOriginsAndResumeAfterTheInterval) {
  WarningLimiter limiter(std::chrono::seconds(1));
  const std::chrono::steady_clock::time_point start;
  std::size_t allowed = 0;
  for (int i = 0; i < 500; ++i) allowed += limiter.allow("a", std::to_string(i), start) ? 1U : 0U;
  EXPECT_EQ(allowed, WarningLimiter::kOriginsMax + 1);
  EXPECT_TRUE(limiter.allow("b", "0", start));
  EXPECT_FALSE(limiter.allow("a", "0", start));
  EXPECT_TRUE(limiter.allow("a", "0", start + std::chrono::seconds(1)));
}

}  // namespace
}  // namespace sluice::bus::test
