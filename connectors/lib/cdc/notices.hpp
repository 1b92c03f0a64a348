// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <sluice/json_document.hpp>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/status_board.hpp"

namespace sluice::cdc {

// The time in `acknowledge_gaps_before`, or 0.
[[nodiscard]] std::int64_t acknowledged_us(const CaptureSettings& settings);

// What has happened at the source without an event, mostly because Debezium's format has none for it. A source stores the notices with
// its state. Each is a warning until the operator acknowledges it.
class Notices {
 public:
  // The numbers are stored.
  enum class Kind : std::uint8_t { kDroppedTable, kFailover, kSkippedChanges, kUnlogged, kSkippedMysqlChanges };

  // `table` is a debezium::TableId::label, or empty.
  [[nodiscard]] bool has(const CaptureSettings& settings, Kind kind, const std::string& table) const;
  void add(const CaptureSettings& settings, Kind kind, const std::string& table, std::int64_t now_us);
  // 0 if there is no such notice.
  [[nodiscard]] std::int64_t found_us(Kind kind) const {
    const auto found = found_us_.find({kind, ""});
    return found == found_us_.end() ? 0 : found->second;
  }
  void remove(Kind kind, const std::string& table) { found_us_.erase({kind, table}); }

  void show(const CaptureSettings& settings, StatusBoard::Conditions& conditions) const;

  // The member ,"notices":[...] of the state, or nothing.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static Notices decode(JsonValue state);

 private:
  std::map<std::pair<Kind, std::string>, std::int64_t> found_us_;
};

}  // namespace sluice::cdc
