// SPDX-License-Identifier: Apache-2.0
// What the audit log, the API and `sluice copy` need from the daemon's log. Thread-safe.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "runtime/base/logging.hpp"

namespace sluice::logging {

// Writes a line that has only fixed words and counts, without masking. A mask there would reveal which word is a secret.
void write_public(Level level, std::string_view message);

// Writes a line of level info, even if the configured level is higher. The caller masks secrets.
void write_at_any_level(std::string_view message);

// Writes the text as it is, after the lines that are queued. Does not wait for the reader of standard error; call flush() before exiting.
void print_to_stderr(std::string_view text);

// Like add_secrets(), for the secrets of a connector, which can rotate.
void add_connector_secrets(const std::vector<std::string>& secrets);
// Forgets the secrets of connectors, except for `in_use` and the last 256 others.
void retain_connector_secrets(const std::set<std::string>& in_use);

// Applies mask_data() with every secret that the log masks.
[[nodiscard]] std::string mask_known_secrets(std::string_view text);

// Passes each line to `receiver` instead of writing it, with secrets masked and repeats dropped. The receiver must not log.
using Receiver = std::function<void(Level level, std::string_view connector, std::string_view message)>;
void divert(Receiver receiver);

}  // namespace sluice::logging
