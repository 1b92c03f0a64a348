// SPDX-License-Identifier: Apache-2.0
// The handshake's messages: a cleartext preamble, then a hello and a decision from each side.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "core/bus/bus.hpp"

namespace sluice::bus {

inline constexpr std::uint8_t kProtocolVersion = 1;
inline constexpr std::size_t kPreambleBytes = 32;
inline constexpr std::size_t kHandshakeFrameBytesMax = 8192;

struct Preamble {
  std::uint8_t newest_version = kProtocolVersion;
  std::uint8_t oldest_version = kProtocolVersion;
  bool tls = false;
  // The dialer offers its keys. The acceptor echoes the one it selects, so a stranger learns nothing about the secret. 0 means none.
  std::array<std::uint64_t, 2> key_ids{};
};
[[nodiscard]] ByteVector encode_preamble(const Preamble& preamble);
// Returns nothing while `bytes` is a valid prefix. Errors: bus.handshake_failed.
[[nodiscard]] Result<std::optional<Preamble>> decode_preamble(Bytes bytes);

// Points into the decoded bytes.
struct Hello {
  std::string_view cluster{};
  std::uint64_t config_epoch = 0;
  std::uint64_t members_digest = 0;
  PeerIndex sender = 0;
  Bytes data{};
};
[[nodiscard]] ByteVector encode_hello(const Options& options, Bytes data);
[[nodiscard]] Result<Hello> decode_hello(Bytes bytes);
// Checks that the sender is a member of this cluster that belongs on this connection. `dialed` is empty on the accepting side.
[[nodiscard]] Result<void> check_identity(const Options& options, const Hello& hello, std::optional<PeerIndex> dialed);

struct Refusal {
  std::string code{};
  std::string message{};
};
[[nodiscard]] ByteVector encode_decision(const Result<void>& decision);
// Returns nothing if the peer accepts. Replaces control characters, because the text goes into the log.
[[nodiscard]] Result<std::optional<Refusal>> decode_decision(Bytes bytes);

}  // namespace sluice::bus
