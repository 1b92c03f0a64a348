// SPDX-License-Identifier: Apache-2.0
// Secrets inside URLs: the userinfo, and query parameters whose names suggest a credential. Definitions, errors and logs share these rules.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice {

// Whether a name such as "client_secret" or "X-Api-Key" suggests a credential.
[[nodiscard]] bool is_secret_name(std::string_view name);

// The secrets of each URL in `text`, raw and percent-decoded: "user:password", the password alone, and the values of secret parameters.
// Takes texts that no URL parser would (several hosts, a stray @ in the password): leaking one is worse than masking much.
[[nodiscard]] std::vector<std::string> url_secrets(std::string_view text);

// The secrets that a reference put into the path or query of an HTTP URL. `inserted` is the reference's value.
[[nodiscard]] std::vector<std::string> url_target_secrets(std::string_view url, std::string_view inserted);

[[nodiscard]] std::string mask_urls(std::string_view text);
// Fills the masks in `text` from `stored`, even if the rest of the URL was edited. Returns nothing if a mask has no unique counterpart.
[[nodiscard]] std::optional<std::string> restore_urls(std::string_view text, std::string_view stored);

// Leaves malformed escapes as they are.
[[nodiscard]] std::string percent_decoded(std::string_view text);

}  // namespace sluice
