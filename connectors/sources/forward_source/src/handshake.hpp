// SPDX-License-Identifier: Apache-2.0
// The handshake in which both ends prove that they have the shared key:
//
//   source: ["HELO", {"nonce": bytes, "auth": "", "keepalive": true}]
//   sender: ["PING", host name, salt, digest, user name, password]     the last two are ignored
//   source: ["PONG", accepted, reason, host name, digest]
//
// A digest is the SHA-512, in hexadecimal, of the salt, its writer's host name, the nonce and the key.
#pragma once

#include <string>
#include <string_view>

#include <sluice/secret.hpp>

namespace sluice::forward_source {

struct Handshake {
  struct Result {
    bool is_accepted = false;
    std::string pong;
  };

  Secret key;
  std::string nonce;  // of up to 255 bytes, and new for each connection

  [[nodiscard]] std::string helo() const;
  // `ping` is one whole value. Throws ValueError.
  [[nodiscard]] Result answer(std::string_view ping) const;
};

// Throws std::runtime_error.
[[nodiscard]] std::string random_nonce();

}  // namespace sluice::forward_source
