// SPDX-License-Identifier: Apache-2.0
// The `bytes` setting of JSON output.
#pragma once

#include "runtime/transform/codec.hpp"

namespace sluice::transform {

// Returns `json` for base64. For hex, wraps it so that bytes are written as PostgreSQL reads them, such as \x00ff.
[[nodiscard]] std::unique_ptr<Codec> with_bytes_setting(std::unique_ptr<Codec> json, Options& options);

}  // namespace sluice::transform
