// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "connectors/lib/parquet/settings.hpp"

namespace sluice::parquet {

// Returns a copy of a Parquet file with the same columns, and only the rows whose entry in `keep` is not 0. Throws LibraryError.
[[nodiscard]] std::string filter_rows(std::string_view file, std::span<const std::uint8_t> keep, const WriterSettings& settings);

}  // namespace sluice::parquet
