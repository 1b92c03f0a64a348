// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::http_source {

// The target of the first link with the relation "next" in a Link header (RFC 8288), or an empty view.
[[nodiscard]] std::string_view find_next_link(std::string_view header);

// Resolves `reference` against `base`. Throws ConnectorError if the result has another scheme, host or port, because requests carry the
// credentials.
[[nodiscard]] std::string resolve_link(const std::string& base, std::string_view reference);

}  // namespace sluice::http_source
