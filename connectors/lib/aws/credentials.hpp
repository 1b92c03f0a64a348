// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <ctime>
#include <string>
#include <utility>

#include <sluice/outcome.hpp>
#include <sluice/secret.hpp>

namespace sluice::aws {

struct Credentials {
  std::string access_key_id{};
  Secret secret_access_key{};
  Secret session_token{};
  std::time_t expires = 0;  // 0 if the expiry is unknown

  [[nodiscard]] bool complete() const { return !access_key_id.empty() && !secret_access_key.empty(); }
};

// No credentials could be obtained. The daemon retries. The text never contains a secret or token.
class CredentialError : public ConnectorError {
 public:
  CredentialError(const std::string& reason, std::string hint)
      : ConnectorError("aws.no_credentials", "no AWS credentials: " + reason, {.hint = std::move(hint)}) {}
};

}  // namespace sluice::aws
