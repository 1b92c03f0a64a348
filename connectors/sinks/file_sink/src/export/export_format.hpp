// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/binding.hpp>

namespace sluice::file_sink {

enum class ExportFormat : std::uint8_t { kNone, kCsv, kJsonLines, kParquet };

constexpr auto enum_names(ExportFormat /*tag*/) {
  return std::to_array<EnumName<ExportFormat>>({{"none", ExportFormat::kNone},
                                                {"csv", ExportFormat::kCsv},
                                                {"jsonl", ExportFormat::kJsonLines},
                                                {"parquet", ExportFormat::kParquet}});
}

}  // namespace sluice::file_sink
