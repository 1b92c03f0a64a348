// SPDX-License-Identifier: Apache-2.0
// The special records of a change source. connectors/lib/cdc/README.md describes them.
#pragma once

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include <charconv>

#include "core/entry/record.hpp"

namespace sluice::transform {

// The headers that a change source adds to Debezium's envelope.
inline constexpr std::string_view kPositionHeader = "sluice.position";
inline constexpr std::string_view kCaptureHeader = "sluice.capture";

[[nodiscard]] inline bool is_change_marker(const RecordView& record) {
  return !record.payload && record.headers.find("sluice.marker");
}

[[nodiscard]] inline bool is_change_part(const RecordView& record) {
  return record.format == SLUICE_FORMAT_RAW && record.headers.find("sluice.part") && record.headers.find("sluice.table");
}

[[nodiscard]] inline bool is_last_change_part(const RecordView& record) {
  if (!is_change_part(record)) return false;
  const std::string_view part = as_text(*record.headers.find("sluice.part"));
  std::uint64_t index = 0;
  std::from_chars(part.data(), part.data() + part.size(), index);
  return part == fmt::format("{} {}", index, index + 1);
}

}  // namespace sluice::transform
