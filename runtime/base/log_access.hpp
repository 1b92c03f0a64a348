// SPDX-License-Identifier: Apache-2.0
// What the audit log and the API need from the daemon's log. Thread-safe.
#pragma once

#include <string>
#include <string_view>

namespace sluice::logging {

// Writes a line of level info, even if the configured level is higher. The caller masks secrets.
void write_at_any_level(std::string_view message);

// Applies mask_data() with every secret that add_secrets() has received.
[[nodiscard]] std::string mask_known_secrets(std::string_view text);

}  // namespace sluice::logging
