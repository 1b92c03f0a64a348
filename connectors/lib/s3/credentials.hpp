// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/binding.hpp>

namespace sluice::s3 {

struct Credentials {
  std::string access_key_id{};
  Secret secret_access_key{};
  Secret session_token{};

  [[nodiscard]] bool complete() const { return !access_key_id.empty() && !secret_access_key.empty(); }
};

struct CredentialSettings : Credentials {
  std::string profile{};
  std::string file{};

  static void bind(Binding<CredentialSettings>& b);
  void validate() const;
};

// Uses the settings, the environment or the profile file, in that order. Reads the file on each call, so rotated keys take effect at once.
// Throws ConnectorError.
[[nodiscard]] Credentials load_credentials(const CredentialSettings& settings);

// Extracts one profile from an AWS credentials or config file. Missing values stay empty. Throws TextError.
[[nodiscard]] Credentials parse_profile(std::string_view bytes, const std::string& profile);

}  // namespace sluice::s3
