// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/context.hpp>

namespace sluice::s3 {

// Both work in slices and throw CancelledError between them, so a large object does not delay a stop.
[[nodiscard]] std::string compress_gzip(std::string_view bytes, const Context& context);
[[nodiscard]] std::string compress_zstd(std::string_view bytes, const Context& context);

}  // namespace sluice::s3
