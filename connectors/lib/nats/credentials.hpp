// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::nats {

// A user's NKey, which is an Ed25519 key, and optionally the JWT issued for it.
class Credentials {
 public:
  // Reads the text of a .creds file, or a bare seed. Throws ConfigError at /credentials.
  explicit Credentials(std::string_view text);

  [[nodiscard]] const std::string& jwt() const { return jwt_; }
  [[nodiscard]] std::string public_key() const;
  // Returns the signature in base64.
  [[nodiscard]] std::string sign(std::string_view nonce) const;

 private:
  std::string jwt_;
  std::string seed_;
};

}  // namespace sluice::nats
