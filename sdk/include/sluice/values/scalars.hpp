// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

#include <sluice/values/storage.hpp>

namespace sluice::values {

// Decodes the text of a boolean, number, string, UUID, time or of bytes, and stores the nearest value that `storage` holds.
// A number is rounded half away from zero, and a time is rounded down. A time outside the range becomes the range's end, so that it still
// sorts and compares correctly. Any other value becomes null. A timestamp without an offset is in UTC.
// Bytes are \x and hexadecimal digits, or base64.
[[nodiscard]] Fit decode_scalar(std::string_view text, const Storage& storage, Value& out);

}  // namespace sluice::values
