// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/influxdb/point_row.hpp"

#include <fmt/format.h>

#include <sluice/paging/bookmark.hpp>

namespace sluice::influxdb {

std::string series_id(std::string_view measurement, const TagSet& tags, std::uint64_t ordinal) {
  const auto digest_from = [&](std::string_view seed) {
    std::uint64_t digest = extend_digest(extend_digest(ordinal, seed), measurement);
    for (const auto& [name, value] : tags) digest = extend_digest(extend_digest(digest, name), value);
    return digest;
  };
  return fmt::format("{:016x}{:016x}", digest_from("high"), digest_from("low"));
}

}  // namespace sluice::influxdb
