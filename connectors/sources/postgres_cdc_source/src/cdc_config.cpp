// SPDX-License-Identifier: Apache-2.0
#include "cdc_config.hpp"

#include <fmt/format.h>

#include "connectors/lib/cdc/name_pattern.hpp"
#include "connectors/lib/cdc/padding.hpp"
#include "connectors/lib/debezium/name_filter.hpp"

namespace sluice::postgres {
namespace {

// The job NAME gives its source the key NAME_source and the slot sluice_NAME, and a named source the slot sluice_KEY_source.
// `sluice init` writes sluice_ and eight hex digits.
bool is_generated_slot(std::string_view slot, std::string_view connector_key) {
  constexpr std::string_view kPrefix = "sluice_";
  constexpr std::size_t kRandomDigits = 8;
  if (!slot.starts_with(kPrefix)) return false;
  slot.remove_prefix(kPrefix.size());
  return slot == fmt::format("{}_source", connector_key) || connector_key == fmt::format("{}_source", slot) ||
         (slot.size() == kRandomDigits && slot.find_first_not_of("0123456789abcdef") == std::string_view::npos);
}

}  // namespace

void CdcConfig::bind(Binding<CdcConfig>& b) {
  bind_connection(b);
  b.optional<std::vector<std::string>>(
      "tables", &CdcConfig::tables, {},
      "Tables to capture, written as in SQL or as patterns such as `public.*`. They are added to the publication, which is created "
      "if missing. Empty captures every table of an existing publication.");
  b.optional<std::vector<std::string>>("exclude_tables", &CdcConfig::exclude_tables, {}, "Tables or patterns that are not captured.");
  b.optional<std::vector<std::string>>("exclude_columns", &CdcConfig::exclude_columns, {},
                                       "Columns that are left out of every event, such as `public.users.password` or `*.*.secret_*`.");
  b.optional("defer_tables", &CdcConfig::defer_tables, false,
             "Skip the tables that are `UNLOGGED` or have no usable replica identity, instead of holding them. `sluice copy --with-schema` "
             "sets it, and copies them during `--finish`.");
  b.optional("skip_foreign_schemas", &CdcConfig::skip_foreign_schemas, false,
             "Let `*.*` skip `sink_schemas`, the schemas of extensions, and those in which the user can capture no table.");
  b.optional<std::vector<std::string>>("sink_schemas", &CdcConfig::sink_schemas, {},
                                       "Schemas that the job's sinks write, possibly in this database. A job file derives it.");
  b.optional("publication", &CdcConfig::publication, "", "Publication name. Defaults to `sluice_` plus the connector key.");
  b.optional("slot", &CdcConfig::slot, "",
             "Replication slot name. Defaults to `sluice_` plus the connector key. Changing it starts over with a new snapshot.");
  b.optional("failover_slot", &CdcConfig::failover_slot, false, "Let standbys synchronize the slot, on PostgreSQL 17 and later.");
  b.optional("trim_padding", &CdcConfig::trim_padding, false, cdc::kTrimPaddingDescription);
  b.optional("jobs", &CdcConfig::jobs, 2, {1, 16},
             "Connections that read snapshots in parallel. Fewer are used if the server refuses one.");
  b.alias("snapshot_readers", "jobs");
  bind_capture(b);
  bind_query(b);
  b.normalize([](CdcConfig& config) {
    if (config.snapshot_only) config.oldest_server = kOldestReadServer;
  });
}

void CdcConfig::validate() const {
  validate_connection();
  if (tables.empty() && publication.empty() && query.empty())
    throw ConfigError("/tables", "set `tables`, or name an existing `publication`");
  const auto check_names = [](const char* pointer, const std::vector<std::string>& names, std::size_t parts_min, std::size_t parts_max) {
    for (const std::string& name : names) {
      const auto pattern = cdc::NamePattern::parse(name);
      if (pattern && pattern->size() >= parts_min && pattern->size() <= parts_max) continue;
      throw ConfigError(pointer, fmt::format("`{}` is not a valid name or pattern", name),
                        parts_min == 1 ? "Write schema.table, as in SQL." : "Write schema.table.column, as in SQL.");
    }
  };
  check_names("/tables", tables, 1, 3);
  check_names("/exclude_tables", exclude_tables, 1, 2);
  check_names("/exclude_columns", exclude_columns, 2, 3);
  if (slot.size() > kIdentifierBytesMax || slot.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos) {
    throw ConfigError("/slot", "a slot name has at most 63 lower-case letters, digits and underscores");
  }
  if (!publication.empty() && !is_identifier(publication)) throw ConfigError("/publication", "a publication name has at most 63 bytes");
  validate_capture();
  validate_query(*this);
  static_cast<void>(debezium::NameFilter(debezium));
}

void CdcConfig::set_default_names(std::string_view connector_key) {
  const std::string name = std::string("sluice_").append(connector_key).substr(0, kIdentifierBytesMax);
  has_generated_slot = slot.empty() || is_generated_slot(slot, connector_key);
  if (slot.empty()) slot = name;
  has_own_publication = publication == slot && publication != name;
  // A one-time read must not get the row filters of another job's publication.
  if (publication.empty() && !snapshot_only) publication = name;
}

}  // namespace sluice::postgres
