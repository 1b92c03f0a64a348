// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "channel.hpp"

namespace sluice::mirror {

// Serves the messages of sluice/mirror/plain.py, which need no instance. Returns the result as JSON, or nothing for any other message.
[[nodiscard]] std::optional<std::string> serve_plain_call(sluice_mirror_callback callback, JsonValue message, std::string_view data);

}  // namespace sluice::mirror
