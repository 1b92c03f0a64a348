// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace sluice::postgres {

// Throws ConfigError, which never quotes a password.
void validate_connection_string(const std::string& text);

// SSL_CERT_FILE, or else the distribution's file.
[[nodiscard]] std::string system_ca_file();
// The libpq options that select the system's CAs, if the string has `sslrootcert=system`, or `sslmode=verify-full` without another CA.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> system_ca_options(const std::string& text);

}  // namespace sluice::postgres
