// SPDX-License-Identifier: Apache-2.0
// Secrets inside URLs: the userinfo, and query parameters whose names suggest a credential.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sluice::definitions {

// Whether a name such as "client_secret" or "X-Api-Key" suggests a credential.
[[nodiscard]] bool is_secret_name(std::string_view name);

[[nodiscard]] std::string mask_urls(std::string_view text);
// Fills the masks in `text` from `stored`, even if the rest of the URL was edited. Returns nothing if a mask has no unique counterpart.
[[nodiscard]] std::optional<std::string> restore_urls(std::string_view text, std::string_view stored);

}  // namespace sluice::definitions
