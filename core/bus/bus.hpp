// SPDX-License-Identifier: Apache-2.0
// Authenticated, framed TCP links between the nodes of a cluster. See docs/internals/message-bus.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "core/bus/errc.hpp"

namespace sluice::bus {

using PeerIndex = std::uint8_t;  // position in Options::members

inline constexpr std::size_t kFrameBytesMax = (64U << 20) + (64U << 10);  // head + body: the largest entry and its envelope
inline constexpr std::size_t kHelloBytesMax = 4096;
inline constexpr std::size_t kSecretBytesMin = 16;

// Frames keep their order within a lane. The queued frames of a lane are written before those of the next.
enum class Lane : std::uint8_t { kHeartbeat, kControl, kBulk };

struct Member {
  std::string name{};
  std::string address{};  // "host:port" or "[ipv6]:port"; a host name is resolved again while the link is down
};

struct Options {
  std::string cluster{};
  std::uint64_t config_epoch = 0;
  PeerIndex self = 0;
  std::vector<Member> members{};  // the same names in the same order on every node
  std::string listen{};           // empty: members[self].address
  std::string secret{};           // empty: no TLS, and every address must be loopback
  std::string previous_secret{};  // also accepted and tried, for rotation
  ByteVector hello{};             // passed to each peer's Callbacks::admit

  std::size_t read_buffer_size = 32U << 10;  // 0 (unbuffered), or 4 KiB to 16 MiB
  // Per peer. A lane accepts a frame of any legal size while it holds less than its limit.
  std::size_t control_queue_bytes = 8U << 20;
  std::size_t bulk_queue_bytes = 64U << 20;
  std::size_t unauthenticated_max = 64;  // inbound connections in handshake; one more evicts the oldest

  std::chrono::milliseconds reconnect_interval{100};
  std::chrono::milliseconds handshake_timeout{3000};
  std::chrono::milliseconds silence_timeout{3000};
  std::chrono::milliseconds warning_interval{30000};  // between warnings with the same code and origin
};

// Callbacks run on the bus thread, between start() and stop(). They must not block. They may call send() and stats(). Each is optional.
struct Callbacks {
  // Supplies this node's hello at every connection attempt, in place of Options::hello and within its size limit.
  std::function<ByteVector()> hello{};
  // Decides whether an authenticated peer may connect. Runs on both ends at every connection attempt.
  std::function<Result<void>(PeerIndex peer, Bytes hello)> admit{};
  // Reports that an authenticated peer refused this node, with the peer's error. Repeats at every attempt.
  std::function<void(PeerIndex peer, const std::string& code, const std::string& message)> on_refused{};
  // `body` is the sender's head followed by its shared body.
  std::function<void(PeerIndex peer, std::uint8_t type, ByteVector body)> on_frame{};
  // Alternates per peer, starting with up. Frames that were queued or in flight when a link went down may be lost.
  std::function<void(PeerIndex peer, bool up)> on_link{};
  // A rate-limited line for the operator's log. Includes refusals in both directions.
  std::function<void(const Error& warning)> on_warning{};
};

// Immutable bytes that `owner` keeps alive until they are written. Without an owner, send() copies them.
struct SharedBytes {
  Bytes bytes{};
  std::shared_ptr<const void> owner{};
};

// Totals over all established links to one peer. Frames include keepalives; bytes include framing and TLS.
struct PeerStats {
  bool up = false;
  std::uint64_t connects = 0;
  std::uint64_t socket_reads = 0;
  std::uint64_t socket_writes = 0;
  std::uint64_t inbound_frames = 0;
  std::uint64_t outbound_frames = 0;
  std::uint64_t inbound_bytes = 0;
  std::uint64_t outbound_bytes = 0;
  std::uint64_t dropped_frames = 0;  // rejected by send(), or still queued when the link went down
  std::uint64_t queued_bytes = 0;    // current value
};

// Checks options without using the network. Errors: bus.bad_options.
[[nodiscard]] Result<void> validate(const Options& options);

class Bus {
 public:
  // Validates the options and binds the listening socket. Errors: bus.bad_options, bus.listen_failed.
  [[nodiscard]] static Result<std::unique_ptr<Bus>> open(Options options, Callbacks callbacks);
  Bus(const Bus&) = delete;
  Bus& operator=(const Bus&) = delete;
  ~Bus();

  // Starts the bus thread. Call once.
  void start();
  // Writes what the sockets accept without waiting, closes all links and joins the thread. Does not call on_link.
  // Idempotent. Must not be called from a callback.
  void stop();

  // Queues one frame. Thread-safe and non-blocking. All 256 types belong to the caller. Returns false if the link is down,
  // the lane is full, the frame exceeds kFrameBytesMax or `peer` is not another member.
  bool send(PeerIndex peer, Lane lane, std::uint8_t type, ByteVector head, SharedBytes body = {});

  // Closes the link to `peer`, if it is up, so that both ends repeat the handshake. Thread-safe and non-blocking.
  void disconnect(PeerIndex peer, Error reason);

  // Thread-safe.
  [[nodiscard]] bool is_up(PeerIndex peer) const;
  // Indexed like Options::members. Thread-safe.
  [[nodiscard]] std::vector<PeerStats> stats() const;
  // The bound port, for a `listen` address with port 0.
  [[nodiscard]] std::uint16_t port() const;

 private:
  class Impl;
  explicit Bus(std::unique_ptr<Impl> impl);

  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::bus
