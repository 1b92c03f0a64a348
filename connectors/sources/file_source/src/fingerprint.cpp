// SPDX-License-Identifier: Apache-2.0
#include "fingerprint.hpp"

#include <xxhash.h>

#include <algorithm>
#include <string>

namespace sluice::file_source {

Point make_point(std::uint64_t offset, std::string_view head, std::string_view tail) {
  if (offset == 0) return {};
  const std::size_t edge = std::min<std::uint64_t>(offset, kFingerprintBytes);
  const std::string both = std::string(head.substr(0, edge)).append(tail.substr(tail.size() - edge));
  return {offset, XXH3_64bits(both.data(), both.size())};
}

}  // namespace sluice::file_source
