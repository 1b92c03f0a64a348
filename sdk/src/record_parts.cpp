// SPDX-License-Identifier: Apache-2.0
#include <sluice/record_parts.hpp>

#include <fmt/format.h>

namespace sluice {

std::vector<RecordPart> split_into_parts(std::string_view payload, std::string_view reason) {
  constexpr std::size_t kPartBytes = std::size_t{4} << 20;
  std::vector<RecordPart> parts((payload.size() + kPartBytes - 1) / kPartBytes);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    parts[i].payload = payload.substr(i * kPartBytes, kPartBytes);
    parts[i].number = fmt::format("{}/{}", i + 1, parts.size());
    parts[i].reason = fmt::format("{}; this is part {} of its {} bytes", reason, parts[i].number, payload.size());
  }
  return parts;
}

}  // namespace sluice
