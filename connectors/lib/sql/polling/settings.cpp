// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/polling/settings.hpp"

#include <set>

namespace sluice::sql {

void PollingSettings::validate_polling() const {
  if (tables.empty() ? table.empty() == query.empty() : !table.empty() || !query.empty())
    throw ConfigError("/table", "set exactly one of `table`, `tables` and `query`");
  const std::set<std::string> distinct(tables.begin(), tables.end());
  if (distinct.size() != tables.size() || distinct.contains("")) throw ConfigError("/tables", "`tables` has an empty or repeated name");
  if (cursor_columns.empty() && !read_all) throw ConfigError("/cursor_columns", "name at least one cursor column");
  if (!cursor_columns.empty() && read_all) throw ConfigError("/read_all", "`read_all` does not use `cursor_columns`");
  if (row_format == PayloadFormat::kConnect && !key_columns.empty())
    throw ConfigError("/key_columns", "records in Connect's format have no key", "Use the transform ValueToKey.");
}

}  // namespace sluice::sql
