// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "capture_parts.hpp"
#include "ddl/statement.hpp"

namespace sluice::mysql_cdc {

// Finds the tables that a statement in the log may have written. It lasts for one connection.
//
// Only the catalog shows views and triggers, and it may be ahead of the stream. Its answers are presumed to hold until the stream has
// reached the place where they were read.
//
// The statements of pt-table-checksum and of Amazon RDS's heartbeat cost no snapshot.
class WriteScope {
 public:
  explicit WriteScope(const CaptureParts& parts) : parts_(parts), state_(parts.progress.state) {}

  // Nothing if the statement may have reached tables that it does not name.
  [[nodiscard]] std::optional<std::vector<TableName>> written_by(const NamedTables& named);
  // Call it for every other effect. Returns true if an earlier result may have been wrong.
  [[nodiscard]] bool is_refuted_by(const Effect& effect);
  void advance(Location location);

 private:
  enum class Kind : std::uint8_t {
    kHidden,  // missing, or without a grant
    kRelay,   // a view, or a table whose engine uses others
    kTriggered,
    kUnchecked,  // the user may not see its triggers
    kPlain,
  };

  [[nodiscard]] Kind kind_of(const TableName& name);
  [[nodiscard]] Kind look_up(const TableName& name);

  const CaptureParts parts_;
  State& state_;
  std::map<TableName, Kind> kinds_;
  std::optional<Location> horizon_;  // of Capture::presumed_plain
};

}  // namespace sluice::mysql_cdc
