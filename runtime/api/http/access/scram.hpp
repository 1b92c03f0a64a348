// SPDX-License-Identifier: Apache-2.0
// The server's side of SCRAM (RFC 5802) without channel binding. As in Kafka, passwords are not normalised.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace sluice::http {

enum class ScramHash : std::uint8_t { kSha256, kSha512 };

// Verifies a password without holding it. It is valid only in this process, which chooses the salts.
struct ScramCredential {
  std::string stored_key{};
  std::string server_key{};

  // Takes a few milliseconds.
  [[nodiscard]] static ScramCredential derive(ScramHash hash, std::string_view user, std::string_view password);
};

// One login. Its challenge does not reveal whether the user exists.
class ScramExchange {
 public:
  // Returns nothing if the client's first message is malformed, or asks for channel binding or for another identity.
  [[nodiscard]] static std::optional<ScramExchange> start(ScramHash hash, std::string_view client_first);

  // Without decoding the escapes of `,` and `=`, which no key's name has.
  [[nodiscard]] const std::string& user() const { return user_; }
  [[nodiscard]] const std::string& challenge() const { return challenge_; }
  // Returns the server's final message if the client has proved its password. An empty credential matches no proof.
  [[nodiscard]] std::optional<std::string> finish(std::string_view client_final, const ScramCredential& credential) const;

 private:
  ScramHash hash_ = ScramHash::kSha256;
  std::string header_;
  std::string first_;  // without the header
  std::string user_;
  std::string client_nonce_;
  std::string nonce_;
  std::string challenge_;
};

}  // namespace sluice::http
