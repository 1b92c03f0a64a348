// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::values {

// Appends the bytes of pairs of hexadecimal digits. Returns false for any other text, and may have appended some.
[[nodiscard]] bool decode_hex(std::string_view digits, std::string& out);
// The same for strict, padded base64.
[[nodiscard]] bool decode_base64(std::string_view text, std::string& out);
// Appends lower-case digits.
void append_hex(std::string_view bytes, std::string& out);
// True for the form with four hyphens, in either case.
[[nodiscard]] bool is_uuid(std::string_view text);

}  // namespace sluice::values
