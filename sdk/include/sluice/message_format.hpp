// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>

#include <sluice/abi/record.h>
#include <sluice/binding.hpp>

namespace sluice {

// The format label of payloads that a source does not parse.
enum class MessageFormat : std::uint8_t { kRaw = SLUICE_FORMAT_RAW, kJson = SLUICE_FORMAT_JSON, kText = SLUICE_FORMAT_TEXT };
constexpr auto enum_names(MessageFormat /*unused*/) {
  return std::to_array<EnumName<MessageFormat>>(
      {{"raw", MessageFormat::kRaw}, {"json", MessageFormat::kJson}, {"text", MessageFormat::kText}});
}

}  // namespace sluice
