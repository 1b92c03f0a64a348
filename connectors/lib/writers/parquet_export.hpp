// SPDX-License-Identifier: Apache-2.0
// A Parquet file's first row group fixes its columns, but any later row can need a column of originals. An export therefore first writes a
// spool: one line with the table's description, and then a line of JSON for each row. A row's header sluice.json_nulls is the line before
// it.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include <sluice/context.hpp>

#include "connectors/lib/parquet/settings.hpp"

namespace sluice::writers {

// The first line of a spool, with its line break, from the record header that describes the table.
[[nodiscard]] std::string spool_header(std::string_view name, std::string_view value);

// Returns the columns in which a value was rounded or replaced.
[[nodiscard]] std::set<std::string> convert_to_parquet(const std::string& spool, const std::string& path,
                                                       const parquet::WriterSettings& settings, const Context& context);

}  // namespace sluice::writers
