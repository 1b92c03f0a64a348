// SPDX-License-Identifier: Apache-2.0
#include <sluice/record_parts.hpp>

namespace sluice {

std::vector<RecordPart> split_into_parts(std::string_view payload, std::string_view reason) {
  constexpr std::size_t kPartBytes = std::size_t{4} << 20;
  std::vector<RecordPart> parts((payload.size() + kPartBytes - 1) / kPartBytes);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    parts[i].payload = payload.substr(i * kPartBytes, kPartBytes);
    parts[i].number = std::to_string(i + 1) + "/" + std::to_string(parts.size());
    parts[i].reason = std::string(reason) + "; this is part " + parts[i].number + " of its " + std::to_string(payload.size()) + " bytes";
  }
  return parts;
}

}  // namespace sluice
