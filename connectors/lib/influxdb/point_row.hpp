// SPDX-License-Identifier: Apache-2.0
// The row that influxdb_source makes of a point, and that influxdb_sink turns back into that point. See docs/adr/0109-bookmarks.md.
// Destinations store these names and digests in their keys, so they must not change.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace sluice::influxdb {

// The columns of the key.
inline constexpr std::string_view kTimeColumn = "time";       // rounded down to a microsecond
inline constexpr std::string_view kNanosColumn = "_nanos";    // the rest of the time, from 0 to 999
inline constexpr std::string_view kSeriesColumn = "_series";  // the series_id of the tags

// A JSON object that maps each column that holds a tag to that tag's name.
inline constexpr std::string_view kTagsHeader = "influxdb.tags";

// The values by the tags' names. None is empty.
using TagSet = std::map<std::string_view, std::string_view>;

// A digest of the tags, as 32 hexadecimal digits.
[[nodiscard]] std::string series_id(const TagSet& tags);

}  // namespace sluice::influxdb
