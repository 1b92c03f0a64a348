// SPDX-License-Identifier: Apache-2.0
// The lasting conditions of the change sources. Each reports something that has happened at the source without an event.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include <sluice/context.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/cdc/capture_settings.hpp"

namespace sluice::cdc {

// The states of release 0.2 hold these numbers.
enum class Notice : std::uint8_t { kDroppedTable, kFailover, kSkippedChanges, kUnlogged, kSkippedMysqlChanges };

// `table` is a debezium::TableId::label, or empty. `found_us` is that of an Occurrence.
void raise_notice(const Context& context, Notice notice, const std::string& table = {}, std::int64_t found_us = 0);
// Leaves an open condition as it is, which spares the host a write.
void raise_notice_once(const Context& context, Notice notice, const std::string& table);
void resolve_notice(const Context& context, Notice notice, const std::string& table = {});

// Raises Notice::kDroppedTable. The source stores the subjects with its state, because `truncate_events = false` must resolve them all.
class DroppedTables {
 public:
  void report(const Context& context, const CaptureSettings& settings, const std::string& table, std::int64_t found_us = 0);

  // Writes the member "dropped" of the state, if there is a subject.
  void write_member(JsonWriter& json) const;
  // Call when the source opens with a state. Hands the notices of release 0.2 to the host, and applies `truncate_events`.
  [[nodiscard]] static DroppedTables restore(const Context& context, const CaptureSettings& settings, std::string_view state);

 private:
  std::set<std::string> subjects_;
};

}  // namespace sluice::cdc
