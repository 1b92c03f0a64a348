// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "connectors/lib/readers/reader.hpp"

namespace sluice::s3 {

// Identifies one version of an object: a hash of its bucket, key and ETag.
using ObjectId = std::uint64_t;

// Stored as a line of JSON, followed by `done` as little-endian 64-bit integers.
struct SourceState {
  std::string location{};                           // the bucket and prefix that `after` refers to
  std::string after{};                              // ascending discovery: the last key read to its end
  std::set<ObjectId> done{};                        // rescan discovery: objects read to their end
  std::map<ObjectId, readers::Position> partial{};  // in uncompressed bytes

  [[nodiscard]] std::string encode() const;
  // Throws FatalError.
  [[nodiscard]] static SourceState decode(std::string_view bytes);
};

}  // namespace sluice::s3
