// SPDX-License-Identifier: Apache-2.0
// Settings that several sinks share. A sink names the values that it supports with Binding::choices.
#pragma once

#include <sluice/binding.hpp>

namespace sluice {

enum class LineFormat : std::uint8_t { kNdjson, kRaw, kCsv };
constexpr auto enum_names(LineFormat /*unused*/) {
  return std::to_array<EnumName<LineFormat>>({{"ndjson", LineFormat::kNdjson}, {"raw", LineFormat::kRaw}, {"csv", LineFormat::kCsv}});
}

enum class Compression : std::uint8_t { kNone, kGzip, kZstd };
constexpr auto enum_names(Compression /*unused*/) {
  return std::to_array<EnumName<Compression>>({{"none", Compression::kNone}, {"gzip", Compression::kGzip}, {"zstd", Compression::kZstd}});
}

}  // namespace sluice
