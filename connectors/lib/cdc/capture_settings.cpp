// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/capture_settings.hpp"

#include <sluice/time/rfc3339.hpp>
#include <sluice/topic_name.hpp>

#include "connectors/lib/cdc/name_pattern.hpp"

namespace sluice::cdc {
namespace {

void validate_column_patterns(const char* pointer, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    const auto pattern = NamePattern::parse(name, NamePattern::Syntax::kMysql);
    if (pattern && (pattern->size() == 2 || pattern->size() == 3)) continue;
    throw ConfigError(pointer, "`" + name + "` is not a valid name or pattern", "Write table.column or schema.table.column.");
  }
}

void validate_debezium(const CaptureSettings& settings) {
  if (settings.topic_prefix.empty() || settings.topic_prefix.ends_with('.')) {
    throw ConfigError("/topic_prefix", "the envelope `debezium` needs a `topic_prefix` without a final dot",
                      R"(Use Debezium's topic.prefix: "shop" gives the topic shop.public.orders.)");
  }
  if (settings.whole_transactions) {
    throw ConfigError("/whole_transactions", "the envelope `debezium` has no commit markers", "Remove `whole_transactions` or `envelope`.");
  }
  if (settings.large_events == LargeEvents::kSplit) {
    throw ConfigError("/large_events", "Debezium's consumers cannot join split events",
                      "Remove `large_events`, and raise `max_record_bytes`.");
  }
  if (settings.emits_truncates() && !settings.truncate_events) {
    throw ConfigError("/truncate_events", R"(`truncate_events = false` contradicts `debezium.skipped_operations = "none"`)",
                      "Remove one of them.");
  }
  validate_column_patterns("/debezium/text_columns", settings.debezium.text_columns);
  validate_column_patterns("/debezium/lossy_columns", settings.debezium.lossy_columns);
}

}  // namespace

void DebeziumSettings::bind(Binding<DebeziumSettings>& b) {
  const DebeziumSettings defaults;
  const auto add = [&](const char* name, auto member, const char* description) { b.optional(name, member, defaults.*member, description); };
  add("schemas_enable", &DebeziumSettings::schemas, "Write the schema into each key and value.");
  add("decimal_handling_mode", &DebeziumSettings::decimals, "Encoding of decimals. `double` rounds them.");
  add("time_precision_mode", &DebeziumSettings::times, "Encoding of dates and times without a zone. `connect` drops microseconds.");
  add("binary_handling_mode", &DebeziumSettings::binary, "Encoding of binary columns.");
  add("bigint_unsigned_handling_mode", &DebeziumSettings::unsigned_bigints, "Encoding of MySQL's BIGINT UNSIGNED.");
  add("interval_handling_mode", &DebeziumSettings::intervals, "Encoding of PostgreSQL's intervals.");
  add("hstore_handling_mode", &DebeziumSettings::hstores, "Encoding of PostgreSQL's hstore.");
  add("skipped_operations", &DebeziumSettings::skipped, "`none` emits a truncate event for TRUNCATE and before a table's snapshot.");
  add("prefix_topics", &DebeziumSettings::prefix_topics, "Start topic names with `topic_prefix`. Turn it off if the stream has that name.");
  add("text_columns", &DebeziumSettings::text_columns, "Columns or patterns that are written as strings in the database's text format.");
  add("lossy_columns", &DebeziumSettings::lossy_columns, "Columns or patterns whose values the encoding may change without a warning.");
}

void CaptureSettings::validate_capture() const {
  if (!topic_prefix.empty() && !is_topic_name(topic_prefix)) {
    throw ConfigError("/topic_prefix", "use letters, digits, '.', '_' and '-', and start with a letter or digit");
  }
  if (const std::string& time = acknowledge_gaps_before; !time.empty() && !rfc3339_to_us(time)) {
    throw ConfigError("/acknowledge_gaps_before", "`" + time + "` is not an RFC 3339 time",
                      "Write a time such as 2026-03-01T12:30:00Z, or remove the key and run `sluice connector acknowledge`.");
  }
  if (snapshot_only && !snapshot) throw ConfigError("/snapshot", "`snapshot = false` contradicts `snapshot_only`", "Remove one of them.");
  if (snapshot_only && is_debezium())
    throw ConfigError("/snapshot_only", "`snapshot_only` writes only Sluice's own envelope", "Remove `snapshot_only` or `envelope`.");
  if (is_debezium()) return validate_debezium(*this);
  if (debezium != DebeziumSettings()) throw ConfigError("/debezium", R"(the `debezium` options need `envelope = "debezium"`)");
}

}  // namespace sluice::cdc
