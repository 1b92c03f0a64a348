// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::compare {

// The SHA-256 of FIPS 180-4 in lower-case hexadecimal digits. The SDK links no cryptographic library.
[[nodiscard]] std::string sha256_hex(std::string_view bytes);

}  // namespace sluice::compare
