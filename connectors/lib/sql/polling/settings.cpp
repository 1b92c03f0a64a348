// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/polling/settings.hpp"

#include <set>

#include <sluice/name_template.hpp>
#include <sluice/topic_name.hpp>

namespace sluice::sql {

std::string PollingSettings::topic_of(std::string entry) const {
  if (!topic_per_table || tables.empty()) return "";
  std::erase_if(entry, [](char c) { return c == '"' || c == '`'; });
  return to_topic_name(plain_name("", entry));
}

void PollingSettings::validate_polling() const {
  if (tables.empty() ? table.empty() == query.empty() : !table.empty() || !query.empty())
    throw ConfigError("/table", "set exactly one of `table`, `tables` and `query`");
  const std::set<std::string> distinct(tables.begin(), tables.end());
  if (distinct.size() != tables.size() || distinct.contains("")) throw ConfigError("/tables", "`tables` has an empty or repeated name");
  std::set<std::string> topics;
  for (const std::string& entry : tables) {
    if (topic_per_table && !topics.insert(topic_of(entry)).second)
      throw ConfigError("/tables", "two tables would share the topic " + topic_of(entry), "Read one of them in another job.");
  }
  if (cursor_columns.empty() && !read_all) throw ConfigError("/cursor_columns", "name at least one cursor column");
  if (!cursor_columns.empty() && read_all) throw ConfigError("/read_all", "`read_all` does not use `cursor_columns`");
  if (row_format == PayloadFormat::kConnect && !key_columns.empty())
    throw ConfigError("/key_columns", "records in Connect's format have no key", "Use the transform ValueToKey.");
}

}  // namespace sluice::sql
