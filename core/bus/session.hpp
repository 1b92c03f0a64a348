// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <memory>
#include <optional>

#include "core/bus/frame.hpp"
#include "core/bus/handshake.hpp"
#include "core/bus/read_ahead.hpp"
#include "core/bus/tls.hpp"
#include "core/bus/write_buffer.hpp"

namespace sluice::bus {

// The immutable state that all sessions of a node share.
struct LocalNode {
  Options options{};
  Callbacks callbacks{};
  Credentials credentials{};
};

// The protocol of one connection: handshake, encryption and framing. Uses no socket or clock.
// Any error ends the session. The caller should still write output(), which may tell the peer the reason.
class Session {
 public:
  // `dialed` is the member that this node connected to, or empty for an accepted connection.
  Session(const LocalNode& local, std::optional<PeerIndex> dialed, ByteSource source);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  ~Session() = default;

  // Advances the handshake as far as the available input allows.
  [[nodiscard]] Result<void> handshake();
  [[nodiscard]] bool established() const { return state_ == State::kEstablished; }
  // The authenticated member, once its hello has been checked.
  [[nodiscard]] std::optional<PeerIndex> peer() const { return peer_; }

  // Returns the next data or keepalive frame, or nothing if the source has no more bytes now. Requires established().
  [[nodiscard]] Result<std::optional<Frame>> receive();
  void send(OutboundFrame frame);

  // Moves the next part of the sent frames into an empty output(). Bounds the time and memory that a large frame takes.
  [[nodiscard]] Result<void> encrypt();
  [[nodiscard]] WriteBuffer& output() { return output_; }

 private:
  enum class State : std::uint8_t { kPreamble, kTls, kHello, kDecision, kEstablished };

  [[nodiscard]] Result<void> read_preamble();
  [[nodiscard]] Result<void> negotiate(const Preamble& theirs);
  [[nodiscard]] Result<void> send_handshake(FrameKind kind, ByteVector body, State next);
  [[nodiscard]] Result<void> on_handshake_frame(const Frame& frame);
  [[nodiscard]] Result<void> decide(const Hello& hello);
  [[nodiscard]] Result<std::optional<Frame>> read_frame();
  [[nodiscard]] Result<void> encrypt_batch();

  const LocalNode& local_;
  std::optional<PeerIndex> dialed_;
  std::optional<PeerIndex> peer_;
  State state_ = State::kPreamble;
  std::array<std::byte, kPreambleBytes> preamble_{};
  std::size_t preamble_filled_ = 0;
  Result<void> decision_;  // this node's decision about the peer
  ReadAhead input_;
  FrameDecoder decoder_{kHandshakeFrameBytesMax};
  WriteBuffer plaintext_;  // awaiting encryption
  WriteBuffer output_;
  std::unique_ptr<TlsStream> tls_;
};

}  // namespace sluice::bus
