// SPDX-License-Identifier: Apache-2.0
// The row that influxdb_source makes of a point, and that influxdb_sink turns back into that point. See docs/adr/0109-bookmarks.md.
// Destinations store these names and digests in their keys, so they must not change.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace sluice::influxdb {

// The columns of the key.
inline constexpr std::string_view kTimeColumn = "time";       // rounded down to a microsecond
inline constexpr std::string_view kNanosColumn = "_nanos";    // the rest of the time, from 0 to 999
inline constexpr std::string_view kSeriesColumn = "_series";  // the series_id

// A JSON object that maps each column that holds a tag to that tag's name.
inline constexpr std::string_view kTagsHeader = "influxdb.tags";
inline constexpr std::string_view kMeasurementHeader = "influxdb.measurement";

// The values by the tags' names. None is empty.
using TagSet = std::map<std::string_view, std::string_view>;

// A digest of the measurement and the tags, as 32 hexadecimal digits. `ordinal` tells apart series whose tags look the same.
[[nodiscard]] std::string series_id(std::string_view measurement, const TagSet& tags, std::uint64_t ordinal = 0);

}  // namespace sluice::influxdb
