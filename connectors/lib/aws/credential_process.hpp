// SPDX-License-Identifier: Apache-2.0
// Runs the credential_process of a profile. Errors quote neither its arguments nor its output, which can hold secrets.
#pragma once

#include <chrono>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/aws/credentials.hpp"

namespace sluice::aws {

// Splits at spaces, with a shell's quotes and backslashes but without its expansions. Empty if a quote is not closed.
[[nodiscard]] std::vector<std::string> split_command(std::string_view command);
// Throws CredentialError or CancelledError.
[[nodiscard]] Credentials run_credential_process(std::string_view command, const std::string& profile, const std::stop_token& stop,
                                                 std::chrono::milliseconds timeout = std::chrono::minutes(1));

}  // namespace sluice::aws
