// SPDX-License-Identifier: Apache-2.0
#include "cdc_config.hpp"

#include <sluice/topic_name.hpp>

namespace sluice::postgres {

void CdcConfig::bind(Binding<CdcConfig>& b) {
  using namespace std::chrono_literals;
  bind_connection(b);
  b.optional("tables", &CdcConfig::tables, {},
             "Tables to capture, written as in SQL. They are added to the publication, which is created if missing. Empty captures every "
             "table of an existing publication.");
  b.optional("publication", &CdcConfig::publication, "", "Publication name. Defaults to `sluice_` plus the connector key.");
  b.optional("slot", &CdcConfig::slot, "", "Replication slot name, with the same default. Changing it starts over with a new snapshot.");
  b.optional("topic_prefix", &CdcConfig::topic_prefix, "", "Text before `schema.table` in topic names.");
  b.optional("snapshot", &CdcConfig::snapshot, true, "Read a table's existing rows before its changes.");
  b.optional("tombstones", &CdcConfig::tombstones, true, "Follow each delete event with a tombstone, for Kafka log compaction.");
  b.optional("truncate_events", &CdcConfig::truncate_events, true,
             "Emit an event for TRUNCATE and before a table's snapshot. A mirror needs them.");
  b.optional("idle_interval", &CdcConfig::idle_interval, 10s, {10ms, 1h}, "How often to advance an idle slot and look for new tables.");
}

void CdcConfig::validate() const {
  validate_connection();
  if (tables.empty() && publication.empty()) throw ConfigError("/tables", "set `tables`, or name an existing `publication`");
  if (slot.size() > kIdentifierBytesMax || slot.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos) {
    throw ConfigError("/slot", "a slot name has at most 63 lower-case letters, digits and underscores");
  }
  if (!publication.empty() && !is_identifier(publication)) throw ConfigError("/publication", "a publication name has at most 63 bytes");
  if (!topic_prefix.empty() && !is_topic_name(topic_prefix)) {
    throw ConfigError("/topic_prefix", "use letters, digits, '.', '_' and '-', and start with a letter or digit");
  }
}

void CdcConfig::set_default_names(std::string_view connector_key) {
  const std::string name = std::string("sluice_").append(connector_key).substr(0, kIdentifierBytesMax);
  if (slot.empty()) slot = name;
  if (publication.empty()) publication = name;
}

}  // namespace sluice::postgres
