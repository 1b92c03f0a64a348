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

// The settings that the change sources share. Each source binds the lists of names itself, because their syntax differs.
struct CaptureSettings {
  std::vector<std::string> tables;
  std::vector<std::string> exclude_tables;
  std::vector<std::string> exclude_columns;
  std::string topic_prefix;
  bool snapshot = true;
  bool tombstones = true;
  bool truncate_events = true;
  bool whole_transactions = false;
  LargeEvents large_events = LargeEvents::kHold;
  std::int64_t snapshot_chunk_rows = 0;
  Duration idle_interval{};

  template <typename C>
  static void bind_capture(Binding<C>& b) {
    using namespace std::chrono_literals;
    b.template optional<std::string>("topic_prefix", &C::topic_prefix, "", "Text before the table's qualified name in topic names.");
    b.template optional<bool>(
        "whole_transactions", &C::whole_transactions, false,
        "Write all tables to the connector's own topic, with commit markers, so that a sink can apply whole transactions.");
    b.template optional<LargeEvents>(
        "large_events", &C::large_events, LargeEvents::kHold,
        "For an event above `max_record_bytes`: report its table as held, or split it into parts that the SQL sinks join.");
    b.template optional<bool>("snapshot", &C::snapshot, true,
                              "Read a table's existing rows, and read them again after a change that the server does not log.");
    b.template optional<std::int64_t>("snapshot_chunk_rows", &C::snapshot_chunk_rows, 10'000, {1, 100'000},
                                      "Maximum rows per snapshot query.");
    b.template optional<bool>("tombstones", &C::tombstones, true, "Follow each delete event with a tombstone, for Kafka log compaction.");
    b.template optional<bool>("truncate_events", &C::truncate_events, true,
                              "Emit an event for TRUNCATE and before a table's snapshot, and the table markers. A mirror needs them.");
    b.template optional<Duration>("idle_interval", &C::idle_interval, 10s, {10ms, 1h},
                                  "How often to advance an idle position and look for new tables and migrations.");
  }
  // Throws ConfigError.
  void validate_capture() const;
};

}  // namespace sluice::cdc
