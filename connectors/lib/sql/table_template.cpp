// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/table_template.hpp"

#include <algorithm>

#include <sluice/utf8.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {

void SinkSettings::derive() {
  load = LoadSettings::parse(load_json);
  try {
    table_is_template = !NameTemplate("/table", table, {.literal_braces = true}).is_constant();
  } catch (const ConfigError&) {
    table_is_template = true;  // validate_names reports the error
  }
}

void SinkSettings::validate_names() const {
  NameTemplate::refuse("/offsets_table", offsets_table);
  const NameTemplate parsed("/table", table, {.literal_braces = true});
  if (mode == Mode::kCdc && !parsed.is_constant()) {
    throw ConfigError("/table", "`table` is not a template in cdc mode", "Remove it, so that each event names its table.");
  }
}

TableTemplate::TableTemplate(const SinkSettings& settings)
    : settings_(settings), names_("/table", settings.table, {.literal_braces = true}) {}

std::string_view TableTemplate::table_or_topic(const Batch& batch, const Record& record) {
  constexpr std::size_t kNameBytesMax = 63;
  if (!is_used()) return batch.origin_of(record).topic;
  names_.render(batch, record, name_, std::string_view("\0", 1));
  const auto reject = [&](const char* reason) {
    throw RecordError("record.invalid_name", std::string("the record's table name ") + reason);
  };
  if (!is_utf8(name_)) reject("is not UTF-8");
  if (name_.size() > kNameBytesMax) reject("is longer than 63 bytes");
  const auto begins_with = [&](std::string_view prefix) {
    return std::ranges::equal(std::string_view(name_).substr(0, prefix.size()), prefix, {}, ascii_lower, ascii_lower);
  };
  const auto is_reserved = [&](std::string_view prefix) { return begins_with(prefix) && !settings_.table.starts_with(prefix); };
  if (is_reserved("pg_") || is_reserved("sluice_") ||
      (name_.size() == settings_.offsets_table.size() && begins_with(settings_.offsets_table))) {
    reject("is reserved for the server or the sink");
  }
  return name_;
}

}  // namespace sluice::sql
