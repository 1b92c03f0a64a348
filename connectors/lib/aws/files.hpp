// SPDX-License-Identifier: Apache-2.0
// Profile files and token files. They are read on each use, because other programs rotate them.
#pragma once

#include <string>
#include <string_view>

#include "connectors/lib/aws/credentials.hpp"

namespace sluice::aws {

// Extracts one profile from an AWS credentials or config file. Missing values stay empty. Throws TextError.
[[nodiscard]] Credentials parse_profile(std::string_view bytes, const std::string& profile);
// Both throw CredentialError.
[[nodiscard]] Credentials read_profile(const std::string& path, const std::string& profile);
[[nodiscard]] Secret read_token(const std::string& path);

}  // namespace sluice::aws
