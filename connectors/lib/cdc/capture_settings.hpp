// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>
#include <vector>

#include <sluice/binding.hpp>

namespace sluice::cdc {

enum class LargeEvents : std::uint8_t { kHold, kSplit };
constexpr auto enum_names(LargeEvents /*tag*/) {
  return std::to_array<EnumName<LargeEvents>>({{"hold", LargeEvents::kHold}, {"split", LargeEvents::kSplit}});
}

enum class Envelope : std::uint8_t { kSluice, kDebezium };
constexpr auto enum_names(Envelope /*tag*/) {
  return std::to_array<EnumName<Envelope>>({{"sluice", Envelope::kSluice}, {"debezium", Envelope::kDebezium}});
}

enum class DecimalMode : std::uint8_t { kPrecise, kDouble, kString };
constexpr auto enum_names(DecimalMode /*tag*/) {
  return std::to_array<EnumName<DecimalMode>>(
      {{"precise", DecimalMode::kPrecise}, {"double", DecimalMode::kDouble}, {"string", DecimalMode::kString}});
}

enum class TimeMode : std::uint8_t { kAdaptive, kAdaptiveTimeMicroseconds, kConnect, kIsoString, kMicroseconds };
constexpr auto enum_names(TimeMode /*tag*/) {
  return std::to_array<EnumName<TimeMode>>({{"adaptive", TimeMode::kAdaptive},
                                            {"adaptive_time_microseconds", TimeMode::kAdaptiveTimeMicroseconds},
                                            {"connect", TimeMode::kConnect},
                                            {"isostring", TimeMode::kIsoString},
                                            {"microseconds", TimeMode::kMicroseconds}});
}

enum class BinaryMode : std::uint8_t { kBytes, kBase64, kBase64UrlSafe, kHex };
constexpr auto enum_names(BinaryMode /*tag*/) {
  return std::to_array<EnumName<BinaryMode>>({{"bytes", BinaryMode::kBytes},
                                              {"base64", BinaryMode::kBase64},
                                              {"base64-url-safe", BinaryMode::kBase64UrlSafe},
                                              {"hex", BinaryMode::kHex}});
}

enum class UnsignedMode : std::uint8_t { kLong, kPrecise };
constexpr auto enum_names(UnsignedMode /*tag*/) {
  return std::to_array<EnumName<UnsignedMode>>({{"long", UnsignedMode::kLong}, {"precise", UnsignedMode::kPrecise}});
}

enum class IntervalMode : std::uint8_t { kNumeric, kString };
constexpr auto enum_names(IntervalMode /*tag*/) {
  return std::to_array<EnumName<IntervalMode>>({{"numeric", IntervalMode::kNumeric}, {"string", IntervalMode::kString}});
}

enum class HstoreMode : std::uint8_t { kJson, kMap };
constexpr auto enum_names(HstoreMode /*tag*/) {
  return std::to_array<EnumName<HstoreMode>>({{"json", HstoreMode::kJson}, {"map", HstoreMode::kMap}});
}

enum class SkippedOperations : std::uint8_t { kTruncates, kNone };
constexpr auto enum_names(SkippedOperations /*tag*/) {
  return std::to_array<EnumName<SkippedOperations>>({{"t", SkippedOperations::kTruncates}, {"none", SkippedOperations::kNone}});
}

enum class NameAdjustment : std::uint8_t { kNone, kAvro };
constexpr auto enum_names(NameAdjustment /*tag*/) {
  return std::to_array<EnumName<NameAdjustment>>({{"none", NameAdjustment::kNone}, {"avro", NameAdjustment::kAvro}});
}

enum class PublicationMode : std::uint8_t { kFiltered, kAllTables, kNoTables, kDisabled };
constexpr auto enum_names(PublicationMode /*tag*/) {
  return std::to_array<EnumName<PublicationMode>>({{"filtered", PublicationMode::kFiltered},
                                                   {"all_tables", PublicationMode::kAllTables},
                                                   {"no_tables", PublicationMode::kNoTables},
                                                   {"disabled", PublicationMode::kDisabled}});
}

// The options of Envelope::kDebezium, with Debezium's defaults, except for those of the publication.
struct DebeziumSettings {
  bool schemas = true;
  DecimalMode decimals = DecimalMode::kPrecise;
  TimeMode times = TimeMode::kAdaptive;
  BinaryMode binary = BinaryMode::kBytes;
  UnsignedMode unsigned_bigints = UnsignedMode::kLong;
  IntervalMode intervals = IntervalMode::kNumeric;
  HstoreMode hstores = HstoreMode::kJson;
  SkippedOperations skipped = SkippedOperations::kTruncates;
  bool prefix_topics = true;
  std::vector<std::string> text_columns = {};
  std::vector<std::string> lossy_columns = {};
  std::string stream = {};
  NameAdjustment schema_names = NameAdjustment::kNone;
  bool partition_by_key = false;
  std::vector<std::string> schema_include_list = {};
  std::vector<std::string> schema_exclude_list = {};
  std::vector<std::string> table_include_list = {};
  std::vector<std::string> table_exclude_list = {};
  std::vector<std::string> column_include_list = {};
  std::vector<std::string> column_exclude_list = {};
  bool snapshot_always = false;
  bool drop_in = false;
  bool replace_null_with_default = false;
  PublicationMode publication_mode = PublicationMode::kFiltered;
  bool publish_via_partition_root = true;
  std::string signal_table = {};
  std::string signal_topic = {};
  Duration heartbeat_interval{};
  std::string heartbeat_query = {};

  [[nodiscard]] bool filters_columns() const { return !column_include_list.empty() || !column_exclude_list.empty(); }

  static void bind(Binding<DebeziumSettings>& b);
  friend bool operator==(const DebeziumSettings&, const DebeziumSettings&) = default;
};

// The settings that the change sources share. Each source binds the lists of names itself, because their syntax differs.
struct CaptureSettings {
  std::vector<std::string> tables;
  std::vector<std::string> exclude_tables;
  std::vector<std::string> exclude_columns;
  std::string topic_prefix;
  bool snapshot = true;
  bool snapshot_only = false;
  bool snapshot_as_reload = false;
  bool tombstones = true;
  bool truncate_events = true;
  bool whole_transactions = false;
  bool full_schema = false;
  LargeEvents large_events = LargeEvents::kHold;
  std::int64_t mirror_protocol = 1;
  std::int64_t snapshot_chunk_rows = 0;
  std::int64_t snapshot_rows_per_second = 0;
  Duration idle_interval{};
  std::string acknowledge_gaps_before;  // the host applies it
  Envelope envelope = Envelope::kSluice;
  DebeziumSettings debezium;

  [[nodiscard]] bool is_debezium() const { return envelope == Envelope::kDebezium; }
  [[nodiscard]] bool emits_markers() const { return truncate_events && !is_debezium(); }
  [[nodiscard]] bool marks_ends() const { return mirror_protocol >= 2 && emits_markers(); }
  [[nodiscard]] bool emits_bulk_changes() const { return mirror_protocol >= 3 && emits_markers(); }
  [[nodiscard]] bool emits_truncates() const { return is_debezium() ? debezium.skipped == SkippedOperations::kNone : truncate_events; }

  template <typename C>
  static void bind_capture(Binding<C>& b) {
    using namespace std::chrono_literals;
    b.template optional<std::string>("topic_prefix", &C::topic_prefix, "", "Text before the table's qualified name in topic names.");
    b.template optional<bool>(
        "whole_transactions", &C::whole_transactions, false,
        "Write all tables to the connector's own topic, with commit markers, so that a sink can apply whole transactions.");
    b.template optional<LargeEvents>(
        "large_events", &C::large_events, LargeEvents::kHold,
        "For an event above `max_record_bytes`: report its table as held, or split it into parts that a mirror sink joins.");
    b.template optional<std::int64_t>("mirror_protocol", &C::mirror_protocol, 1, {1, 3},
                                      "Version of the records for mirror sinks. With 2, every snapshot ends with a marker. With 3, "
                                      "cascades, constant defaults and dropped partitions need no snapshot.");
    b.template optional<bool>("full_schema", &C::full_schema, false,
                              "Also send NOT NULL and the primary key's column order, for sinks that create tables.");
    b.template optional<bool>("snapshot", &C::snapshot, true,
                              "Read a table's existing rows, and read them again after a change that the server does not log.");
    b.template optional<bool>("snapshot_only", &C::snapshot_only, false,
                              "Read each table once, from one consistent snapshot, and capture no changes. It needs only SELECT.");
    b.template optional<bool>("snapshot_as_reload", &C::snapshot_as_reload, false,
                              "With `snapshot_only`, let a mirror keep a table's old rows until it has all the new ones.");
    b.template optional<std::int64_t>("snapshot_chunk_rows", &C::snapshot_chunk_rows, 10'000, {1, 100'000},
                                      "Maximum rows per snapshot query.");
    b.template optional<std::int64_t>("snapshot_rows_per_second", &C::snapshot_rows_per_second, 0, {0, 1'000'000'000},
                                      "Maximum rate at which snapshots read rows. 0 means no limit.");
    b.template optional<bool>("tombstones", &C::tombstones, true, "Follow each delete event with a tombstone, for Kafka log compaction.");
    b.template optional<bool>("truncate_events", &C::truncate_events, true,
                              "Emit an event for TRUNCATE and before a table's snapshot, and the table markers. A mirror needs them.");
    b.template optional<Duration>("idle_interval", &C::idle_interval, 10s, {10ms, 1h},
                                  "How often to advance an idle position and look for new tables and migrations.");
    b.template optional<std::string>("acknowledge_gaps_before", &C::acknowledge_gaps_before, "",
                                     "Clears the warnings about changes without events that were found before this RFC 3339 time.");
    b.template optional<Envelope>("envelope", &C::envelope, Envelope::kSluice,
                                  "`debezium` writes Debezium's schemas, topic names and value encodings. It needs `topic_prefix`.");
    b.template section<DebeziumSettings>("debezium", &C::debezium, "Options of the envelope `debezium`.");
  }
  // Throws ConfigError.
  void validate_capture() const;
};

}  // namespace sluice::cdc
