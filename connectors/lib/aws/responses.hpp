// SPDX-License-Identifier: Apache-2.0
// The responses of the credential services. Errors never quote a response, which can hold secrets.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "connectors/lib/aws/credentials.hpp"

namespace sluice::aws {

// These throw CredentialError, which names `service`.
[[nodiscard]] Credentials parse_sts_credentials(std::string_view xml, const std::string& service);
// The container agents and the instance metadata service share this format.
[[nodiscard]] Credentials parse_json_credentials(std::string_view json, const std::string& service);
// The output of a profile's credential_process.
[[nodiscard]] Credentials parse_process_credentials(std::string_view json, const std::string& service);

// Returns the code and message of an XML or JSON error document, masked, or "".
[[nodiscard]] std::string describe_error(std::string_view body, std::initializer_list<std::string_view> secrets);
// Returns the first line of a server's message, without `secrets` and without other words that look like a token.
[[nodiscard]] std::string mask_secrets(std::string message, std::initializer_list<std::string_view> secrets);

}  // namespace sluice::aws
